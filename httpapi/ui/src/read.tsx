import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { type ApiError, read, words } from "./api";
import { Failure, Loading } from "./parts";
import { Store, useStore } from "./store";

// Everything that a page shows is read through this file, so that no failure can pass in silence.

/** The reads that fail now. While there is one, the whole page counts as stale, and shows nothing in green. */
export const failures = new Store(new Map<object, ApiError>());

/** Any other refusal, such as a 404, is an answer. */
const isOutage = ({ status }: ApiError): boolean => status === 0 || status === 408 || status === 429 || status >= 500;

function noteFailure(owner: object, error: ApiError | null): void {
  const all = new Map(failures.value);
  const had = all.delete(owner);
  if (error && isOutage(error)) all.set(owner, error);
  if (had || all.has(owner)) failures.set(all);
}

/** Counts an error among the failures, for a component that reads in a way of its own. */
export function useFailure(error: ApiError | null | undefined): void {
  useEffect(() => {
    if (!error) return;
    noteFailure(error, error);
    return () => noteFailure(error, null);
  }, [error]);
}

/** After a failure the last value stays, and at says when it was read. */
export interface Loaded<T> {
  value: T | null;
  error: ApiError | null;
  at: number;
  retry: () => void;
}

const leastPauseMillis = 250;
const retryMillis = 5000;

/** Reads something again whenever it is asked to: one request at a time, with a pause that grows when the server is slow. */
export class Reader<T> {
  readonly state: Store<Loaded<T>>;
  private isWanted = false;
  private isBusy = false;
  private hasEnded = false;
  private timer = 0;

  constructor(private readonly get: () => Promise<T>) {
    this.state = new Store<Loaded<T>>({ value: null, error: null, at: 0, retry: this.ask });
  }

  readonly ask = (): void => {
    this.isWanted = true;
    if (!this.isBusy) void this.run();
  };

  private async run(): Promise<void> {
    this.isBusy = true;
    while (this.isWanted && !this.hasEnded) {
      this.isWanted = false;
      clearTimeout(this.timer);
      const begun = Date.now();
      const news = await this.get().then((value) => ({ value, error: null, at: Date.now() }), (failure: unknown) => ({ error: words(failure) }));
      if (this.hasEnded) return;
      this.state.set({ ...this.state.value, ...news });
      noteFailure(this, news.error);
      if (news.error && isOutage(news.error)) this.timer = window.setTimeout(this.ask, retryMillis);
      await new Promise((resolve) => setTimeout(resolve, Math.max(leastPauseMillis, news.error ? 0 : Math.min(5000, 2 * (Date.now() - begun)))));
    }
    this.isBusy = false;
  }

  end(): void {
    this.hasEnded = true;
    noteFailure(this, null);
  }
}

/** Reads something when it is first shown, and again when one of versions changes. A new subject drops the old value at once. */
export function useRead<T>(get: () => Promise<T>, subject: unknown[], versions: unknown[] = []): Loaded<T> {
  const latest = useRef(get);
  latest.current = get;
  const reader = useMemo(() => new Reader(() => latest.current()), subject);
  useEffect(() => () => reader.end(), [reader]);
  useEffect(reader.ask, [reader, ...versions]);
  return useStore(reader.state);
}

/** Reads again a while after each answer, for what no watch announces. */
export function usePolling(of: Loaded<unknown>, millis: number): void {
  useEffect(() => {
    const timer = setInterval(() => document.hidden || of.retry(), millis);
    return () => clearInterval(timer);
  }, [of, millis]);
}

/** Says that a value is loading, has failed to load, or is stale. It stands before the value, or in its place. */
export function Status({ of: { value, error, at, retry } }: { of: Loaded<unknown> }) {
  if (error) return <Failure error={error} retry={retry} staleSince={value === null ? 0 : at} />;
  return value === null ? <Loading /> : null;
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
  useFailure(answer.error);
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
