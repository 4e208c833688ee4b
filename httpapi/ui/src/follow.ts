import { useEffect, useRef, useState } from "preact/hooks";
import { type ApiError, words } from "./api";
import { fresh } from "./live";

const leastPauseMillis = 500;

/**
 * An answer that is read again when one of versions changes, however often that happens: one request
 * at a time, with a pause that grows when the server is slow. After a failure the last answer stays.
 */
export function useFollowed<T>(path: string, versions: unknown[]): { value: T | null; error: ApiError | null; retry: () => void } {
  const [state, setState] = useState<{ value: T | null; error: ApiError | null }>({ value: null, error: null });
  const reader = useRef({ wanted: false, busy: false, ended: false }).current;
  const ask = async (): Promise<void> => {
    reader.wanted = true;
    if (reader.busy) return;
    reader.busy = true;
    while (reader.wanted && !reader.ended) {
      reader.wanted = false;
      const begun = Date.now();
      try {
        setState({ value: (await fresh<T>(path)).body, error: null });
      } catch (failure) {
        setState(({ value }) => ({ value, error: words(failure) }));
      }
      await new Promise((resolve) => setTimeout(resolve, Math.min(10_000, Math.max(leastPauseMillis, 4 * (Date.now() - begun)))));
    }
    reader.busy = false;
  };
  useEffect(() => void ask(), versions);
  useEffect(() => () => void (reader.ended = true), []);
  return { ...state, retry: () => void ask() };
}
