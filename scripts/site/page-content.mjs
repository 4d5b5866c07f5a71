/** Returns the HTML of a page's main column, without navigation and sidebar. */
export function contentOf(page) {
  return page.split(/<div class="col-(?:content|sidebar)">/)[1]
}
