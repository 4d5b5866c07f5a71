// Everyday questions for site.mjs, each with the pages that answer it. The search itself never reads this list.
// If one fails, improve the heading or first sentence of its answer.

export const questions = {
  'listen for changes': ['store.html#listen-for-changes', 'LocalHandle.html#subscribe'],
  'change two fields atomically': ['store.html#change-several-fields-atomically', 'Store.html#transaction'],
  'delete a row': ['store.html#delete-a-row', 'OrMapEdit.html#delete'],
  'save data after a reload': ['guides/storage.html', 'getting-started.html#keep-the-data'],
  'connect to a server': ['getting-started.html#connect-to-the-server', 'webSocket.html'],
  'show who is online': ['weak.html#show-who-is-online'],
  'read the current value': ['store.html#read-a-value', 'LocalHandle.html#value'],
  'add an item to a list': ['ListEdit.html#push'],
  'reorder items with drag and drop': ['list.html#reorder-items'],
  'check if the client is offline': ['store.html#show-the-connection-status', 'Store.html#status'],
  'wait until a change is saved': ['store.html#wait-until-a-change-is-saved'],
  'why was my change rejected': ['pending-changes.html#handle-a-rejected-change', 'Rejection.html'],
  'log out a user': ['room-client.html#sign-out'],
  'only the owner may edit': ['guides/rows.html#rules-per-row'],
  'sort and paginate rows': ['rows.html#sort-and-paginate-rows'],
  'rename a field': ['migrations.html#rename-or-remove-a-field'],
  'make a backup': ['Store.html#backup', 'deployment.html#back-up-rooms'],
  'set a default value': ['initial-content.html', 'withInitial.html'],
  'run code on the server': ['guides/actions.html', 'rooms.html#run-code-when-a-room-changes'],
  'make text bold': ['rich-text.html', 'RichTextEdit.html#mark'],
}
