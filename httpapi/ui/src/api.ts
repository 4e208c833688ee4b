import { forgetAll, keep, keepNoMore, kept } from "./kept";
import { Store } from "./store";
import type { Problem } from "./types";

/** A failed request: the server's message, and the request id for its log. */
export class ApiError extends Error {
  constructor(
    message: string,
    readonly status: number,
    readonly requestId = "",
    /** What is wrong with what was sent, piece by piece. */
    readonly problems: Problem[] = [],
    /** The code by which the page tells errors apart, and the resources that cause this one. */
    readonly reason = "",
    readonly subjects: string[] = [],
  ) {
    super(message);
  }
}

/** Where this page is below the API: it gives its place to other pages (STATIC_DIR). */
const below = document.documentElement.dataset["below"] ?? "";

/** The API is where this page is, also when a proxy puts a path in front. */
export const base = location.pathname.replace(/\/+$/, "").slice(0, -below.length || undefined);

const tokenKey = "oprc-pm.token";
const endKey = "oprc-pm.ended";

/** Why the page needs a token, in the server's words; "": it does not, as far as is known. */
export const loginWanted = new Store(kept(endKey));
keep(endKey, "");

export const signedIn = new Store(kept(tokenKey) !== "");

/** Counts the requests that were refused for a lack of rights. The user may have lost a role. */
export const forbidden = new Store(0);

/** Keeps a token until the tab is closed. */
export function keepToken(text: string): void {
  keep(tokenKey, text);
  signedIn.set(true);
  loginWanted.set("");
}

/** Whether the server has shown this page anything that needs a sign-in. */
let hasData = false;

/**
 * Drops all that was loaded or typed. Only a reload is sure to reach every copy, also those in closures and in answers
 * that are still on their way. With a reason, the token goes too, and the new page asks for another one.
 */
export function endSession(reason = ""): void {
  const token = reason ? "" : kept(tokenKey);
  forgetAll();
  keep(tokenKey, token);
  if (!hasData) return loginWanted.set(reason);
  keep(endKey, reason);
  keepNoMore();
  document.body.replaceChildren();
  location.reload();
}

/** The header that marks the answer of a method. If the method failed, the request still did not. */
export const callStatus = "X-Oprc-Call-Status";

/** Sends a request; a failure throws an ApiError. */
export async function send(path: string, init: RequestInit = {}, shown = kept(tokenKey)): Promise<Response> {
  const headers = new Headers(init.headers);
  if (shown) headers.set("Authorization", "Bearer " + shown);
  let response: Response;
  try {
    response = await fetch(base + path, { ...init, headers, credentials: "same-origin" });
  } catch (error) {
    if (init.signal?.aborted) throw error;
    throw new ApiError("The server does not answer.", 0);
  }
  hasData ||= response.ok && !path.startsWith("/api/v1/login");
  if (response.ok || response.headers.has(callStatus)) return response;
  const requestId = response.headers.get("X-Request-Id") ?? "";
  let message = `The server answered ${response.status} ${response.statusText}`.trim() + ".";
  let body: { error?: unknown; problems?: Problem[]; reason?: string; subjects?: string[] } = {};
  try {
    body = ((await response.json()) as typeof body | null) ?? {};
    if (typeof body.error === "string") message = body.error;
  } catch {
    // Something in between answered; its status is all there is to tell.
  }
  // What the server says to somebody without a token is for programs.
  if (response.status === 401 && shown === kept(tokenKey) && !loginWanted.value) endSession(shown ? message : "Sign in with a token to use this console.");
  if (response.status === 403 && path !== "/api/v1/session") forbidden.set(forbidden.value + 1);
  throw new ApiError(message, response.status, requestId, body.problems, body.reason, body.subjects);
}

export interface Answer<T> {
  body: T;
  /** Up to which change the answer is complete. */
  index: number;
  /** There is more of the list. */
  next: string;
  headers: Headers;
}

/** Reads a document or a list. */
export async function read<T>(path: string, signal?: AbortSignal): Promise<Answer<T>> {
  const response = await send(path, { headers: { Accept: "application/json" }, signal: signal ?? null });
  const link = response.headers.get("Link") ?? "";
  // Only the query: the path lacks what a proxy puts in front.
  const next = /<[^?>]*\?([^>]*)>;\s*rel="next"/.exec(link)?.[1] ?? "";
  return { body: (await response.json()) as T, index: Number(response.headers.get("X-Oprc-Index")), next, headers: response.headers };
}

/** Reads only the body of an answer. */
export const get = async <T>(path: string): Promise<T> => (await read<T>(path)).body;

/** Sends a POST, with a value as JSON if there is one. */
export const post = (path: string, value?: object): Promise<Response> => send(path, { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(value) ?? null });

export const packagePath = (name: string, ...more: string[]): string => ["/api/v1/packages", encodeURIComponent(name), ...more].join("/");

export const deploymentPath = (key: string, ...more: string[]): string =>
  ["/api/v1/deployments", encodeURIComponent(key), ...more].join("/");

/** An error in words. */
export function words(error: unknown): ApiError {
  return error instanceof ApiError ? error : new ApiError(String(error), 0);
}

/** Turns a refusal with the given status into a value, and lets any other failure go on. */
export const unless = <T>(status: number, value: T) => (failure: unknown): T | Promise<never> => (words(failure).status === status ? value : Promise.reject(failure));
