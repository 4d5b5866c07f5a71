<script lang="ts">
import { bindTextarea } from 'meldkit/editor/textarea'
import { readableField, readableStatus } from 'meldkit/svelte'
import { shop } from './shop'

const likes = readableField(shop.likes)
const title = readableField(shop.title)
const stock = readableField(shop.stock)
const status = readableStatus(shop)
</script>

<button type="button" onclick={() => shop.likes.change(edit => edit.increment())}>{$likes} likes</button>
<b>{$stock.kind === 'current' ? $stock.value : 'Checking'}</b>
<i>{$status.data.likes?.isSynced ? 'Synced' : 'Syncing'}</i>
<input bind:value={() => $title, value => shop.title.change(edit => edit.set(value))} />
<textarea {@attach element => bindTextarea(shop.note, element).destroy}></textarea>
