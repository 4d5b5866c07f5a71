<script setup lang="ts">
import { bindTextarea } from 'meldkit/editor/textarea'
import { useField, useStatus } from 'meldkit/vue'
import { computed, useTemplateRef, watchPostEffect } from 'vue'
import { shop } from './shop'

const likes = useField(shop.likes)
const stock = useField(shop.stock)
const status = useStatus(shop)

const currentTitle = useField(shop.title)
const title = computed({
  get: () => currentTitle.value,
  set: value => shop.title.change(edit => edit.set(value)),
})

const note = useTemplateRef('note')
watchPostEffect(onCleanup => {
  if (note.value) onCleanup(bindTextarea(shop.note, note.value).destroy)
})
</script>

<template>
  <button type="button" @click="shop.likes.change(edit => edit.increment())">{{ likes }} likes</button>
  <b>{{ stock.kind === 'current' ? stock.value : 'Checking' }}</b>
  <i>{{ status.data.likes?.isSynced ? 'Synced' : 'Syncing' }}</i>
  <input v-model="title" />
  <textarea ref="note" />
</template>
