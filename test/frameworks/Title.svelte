<script>
import { readableField } from 'meldkit/svelte'

const { shop } = $props()
const title = $derived(readableField(shop.title))
</script>

<b>{$title}</b>
