// What a tab keeps across a reload: its token and its drafts. A browser may refuse that, or have no room. The page then
// works without it.

let isOpen = true;

function attempt<T>(use: (storage: Storage) => T): T | undefined {
  try {
    return use(sessionStorage);
  } catch {
    return undefined;
  }
}

export const kept = (key: string): string => attempt((s) => s.getItem(key)) ?? "";

/** Keeps a text until the tab is closed; "" forgets it. The former text goes first, so that it can't outlast a failure. */
export function keep(key: string, text: string): void {
  if (isOpen) attempt((s) => (s.removeItem(key), text && s.setItem(key, text)));
}

export const forgetAll = (): void => void (isOpen && attempt((s) => s.clear()));

/** Ignores all later changes, because the page belongs to a session that has ended. */
export const keepNoMore = (): void => void (isOpen = false);
