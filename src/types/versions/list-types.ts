/** Both lists. They share most of their code, so a store loads them together. */

export { list } from '../sequences/list/list'
export { movableList } from '../sequences/list/movable-list'
