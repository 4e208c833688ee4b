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

/** Why the page needs a token, in the server's words; "": it does not, as far as is known. */
export const loginWanted = new Store("");

export const signedIn = new Store(token() !== "");

function token(): string {
  try {
    return sessionStorage.getItem(tokenKey) ?? "";
  } catch {
    return ""; // the browser keeps nothing for this page
  }
}

/** Keeps a token until the tab is closed; "" forgets it. */
export function keepToken(text: string): void {
  try {
    if (text) sessionStorage.setItem(tokenKey, text);
    else sessionStorage.removeItem(tokenKey);
  } catch {
    // Without storage nothing can be kept, and the server asks again.
  }
  signedIn.set(text !== "");
  if (text) loginWanted.set("");
}

/** The header that marks the answer of a method. If the method failed, the request still did not. */
export const callStatus = "X-Oprc-Call-Status";

/** Sends a request; a failure throws an ApiError. */
export async function send(path: string, init: RequestInit = {}, shown = token()): Promise<Response> {
  const headers = new Headers(init.headers);
  if (shown) headers.set("Authorization", "Bearer " + shown);
  let response: Response;
  try {
    response = await fetch(base + path, { ...init, headers, credentials: "same-origin" });
  } catch (error) {
    if (init.signal?.aborted) throw error;
    throw new ApiError("The server does not answer.", 0);
  }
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
  if (response.status === 401 && shown === token()) loginWanted.set(shown ? message : "Sign in with a token to use this console.");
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

export const deploymentPath = (key: string, ...more: string[]): string =>
  ["/api/v1/deployments", encodeURIComponent(key), ...more].join("/");

/** An error in words. */
export function words(error: unknown): ApiError {
  return error instanceof ApiError ? error : new ApiError(String(error), 0);
}
