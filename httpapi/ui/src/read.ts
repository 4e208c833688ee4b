import { useEffect, useRef, useState } from "preact/hooks";
import { type ApiError, read, words } from "./api";

/** Something that is read when it is first shown, and again when one of versions changes. */
export function useRead<T>(get: () => Promise<T>, versions: unknown[]): { value: T | null; error: ApiError | null; retry: () => void } {
  const [value, setValue] = useState<T | null>(null);
  const [error, setError] = useState<ApiError | null>(null);
  const [attempt, setAttempt] = useState(0);
  useEffect(() => {
    let current = true;
    get().then(
      (found) => {
        if (!current) return;
        setValue(() => found);
        setError(null);
      },
      (failure: unknown) => current && setError(words(failure)),
    );
    return () => void (current = false);
  }, [...versions, attempt]);
  return { value, error, retry: () => setAttempt((n) => n + 1) };
}

/** The outcome of a request, and when it ended. */
interface Outcome<T> {
  value?: T;
  headers?: Headers;
  error?: ApiError;
  at?: number;
}

/**
 * Reads something that is costly: once it is wanted, and again only on request. When the path
 * changes, the former answer is gone at once, and a request for it is cancelled.
 */
export function useOnDemand<T>(path: string, wanted: boolean): Outcome<T> & { busy: boolean; again: () => void } {
  const [attempt, setAttempt] = useState(0);
  const [last, setLast] = useState<Outcome<T> & { path?: string; attempt?: number }>({});
  const answer = last.path === path ? last : {};
  const busy = wanted && answer.attempt !== attempt;
  useEffect(() => {
    if (!busy) return;
    const stop = new AbortController();
    const end = (outcome: Outcome<T>) => stop.signal.aborted || setLast({ path, attempt, at: Date.now(), ...outcome });
    read<T>(path, stop.signal).then(
      ({ body, headers }) => end({ value: body, headers }),
      (failure: unknown) => end({ error: words(failure) }),
    );
    return () => stop.abort();
  }, [path, attempt, busy]);
  return { ...answer, busy, again: () => setAttempt((n) => n + 1) };
}

/** A value that may change often, taken over every so many milliseconds at most. */
export function useCalm<T>(value: T, millis: number): T {
  const [calm, setCalm] = useState(value);
  const latest = useRef(value);
  const timer = useRef(0);
  latest.current = value;
  useEffect(() => {
    if (value === calm || timer.current) return;
    timer.current = window.setTimeout(() => {
      timer.current = 0;
      setCalm(() => latest.current);
    }, millis);
  });
  useEffect(() => () => clearTimeout(timer.current), []);
  return calm;
}
