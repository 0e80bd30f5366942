// The keyboard shortcuts, and the ways in which an open menu closes.
import { href } from './api.js';

/** @type {(except?: Element) => void} A menu that has the focus gives it to its button. */
function closeMenus(except) {
  for (const menu of document.querySelectorAll(':is(.menu, .more)[open]')) {
    if (except && menu.contains(except)) continue;
    if (menu.contains(document.activeElement)) menu.firstChild.focus();
    menu.open = false;
  }
}

/** @type {(views: string[]) => void} */
export function listenToKeys(views) {
  // The keys 1 to 9 follow the menu, except that Campaigns is last.
  const shortcuts = [...views.filter(view => !['campaigns', 'upload', 'settings'].includes(view)), 'campaigns'];
  addEventListener('pointerdown', event => closeMenus(event.target));
  // A click inside a menu can focus <main>, for example on a label, or in Safari on any button.
  addEventListener('focusin', event => event.target.id === 'main' || closeMenus(event.target));
  // The menu closes before its item acts, so that a dialog returns the focus to the menu's button.
  addEventListener('click', event => event.target.closest('.sheet :is(a, [type=button])') && closeMenus(), true);
  addEventListener('keydown', event => {
    const { key, target } = event,
      view = shortcuts[+key - 1];
    if (key === 'Escape') {
      closeMenus();
      if (!target.closest?.('.menu, .more')) target.blur?.();
    }
    if (event.ctrlKey || event.metaKey || event.altKey || /^(INPUT|SELECT|TEXTAREA)$/.test(target.tagName)) return;
    if (key === '/') {
      event.preventDefault();
      document.getElementById('search').focus();
    }
    if (!view) return;
    closeMenus();
    location.hash = href(view);
  });
}
