/** Types of the Locklab adapter kit. All durations are milliseconds. */

type Awaitable<T> = T | Promise<T>;

/** The library under test and its features. */
export interface About {
  name: string;
  version: string;
  /** The lock of a crashed client expires. */
  leases?: boolean;
  /** Grants carry fencing tokens. */
  tokens?: boolean;
  /** The library renews leases in the background. */
  renews?: boolean;
  /** A holder may acquire its lock again. */
  reentrant?: boolean;
  /** The adapter implements `read` and `write`. */
  resource?: boolean;
}

export interface Settings {
  /** The client's number, from 1. */
  client: number;
  /** The client's incarnation: 1, plus one for each crash. */
  life: number;
  locks: string[];
  lease: number;
  /** Server addresses, as `host:port`. */
  endpoints: string[];
  /** Options from `adapter.toml` and the command line. */
  options: Record<string, unknown>;
}

export interface Grant {
  /** The fencing token. */
  token?: number;
  /** How long the holder may rely on the grant. */
  valid?: number;
}

/** One lock client. An exception other than `Refused` reports an unknown outcome. */
export interface Adapter {
  about: About;
  init(settings: Settings): Awaitable<void>;
  /** Acquires the lock within `wait`, or throws `Refused`. */
  acquire(lock: string, wait: number): Awaitable<Grant | undefined> | Awaitable<void>;
  /** Whether the lock is still held; `undefined` if unknown. */
  check(lock: string): Awaitable<boolean | undefined>;
  /** Whether the lock was held until this release; `undefined` if unknown. */
  release(lock: string): Awaitable<boolean | undefined>;
  /** The number of writes to the guarded resource. */
  read?(lock: string): Awaitable<number>;
  /** Writes without comparing `basedOn`. Returns the new version, or `undefined` if rejected. */
  write?(lock: string, basedOn: number): Awaitable<number | undefined>;
}

/** The lock was not granted. `definite` means that the acquire had no effect and never will. */
export class Refused extends Error {
  constructor(definite: boolean, why?: string);
  definite: boolean;
}

/** Serves Locklab's requests until standard input ends. */
export function run(adapter: Adapter): void;

/** Reports that the library noticed the loss of a lock. */
export function lost(lock: string): void;

/** Returns the version of an installed package. */
export function versionOf(name: string): string;
