/** Types of the Locklab adapter kit. All durations are milliseconds. */

type Awaitable<T> = T | Promise<T>;

/** The library under test and its features. */
export interface About {
  name: string;
  version: string;
  /** The lock of an unresponsive client expires. Otherwise it ends with the connection. */
  leases?: boolean;
  /** Grants carry fencing tokens. */
  tokens?: boolean;
  /** The library renews leases in the background. */
  renews?: boolean;
  /** A holder may acquire its lock again. */
  reentrant?: boolean;
  /** The adapter implements `read` and `write`. */
  resource?: boolean;
  /** The adapter calls `lost` when the library detects that a lock is gone. */
  notifies?: boolean;
  /** Waiters are granted the lock in the order of their requests. */
  fair?: boolean;
  /** The lock has read and write modes: see `Call.mode`. */
  modes?: boolean;
  /** The number of permits, if the lock is a semaphore. */
  permits?: number;
  /** The adapter implements `extend`. */
  extends?: boolean;
  /** `acquire` and `release` obey `Call.signal`. */
  cancels?: boolean;
  /** Several holders may call at the same time: see `Call.holder`. */
  concurrent?: boolean;
  /** Holders may share one lock object: see `Call.shared`. */
  shared_objects?: boolean;
}

/** The context of one call. */
export interface Call {
  /** The task that makes the call, from 1. */
  holder: number;
  mode: 'read' | 'write';
  /** Whether to use the process's shared lock object. */
  shared: boolean;
  /** With `several_names` in adapter.toml: the locks that are held together with this one. */
  also?: string[];
  /** In `release`: end the library's callback by throwing an error, and catch it. */
  raises?: boolean;
  /** Aborted when the call is cancelled. Throwing afterwards reports the cancellation. */
  signal: AbortSignal;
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
  /** Acquires the lock within `wait`. Otherwise it returns `false`, or throws `Refused`. */
  acquire(lock: string, wait: number, call: Call): Awaitable<Grant | boolean | undefined> | Awaitable<void>;
  /** Whether the lock is still held; `undefined` if unknown. Omit it with `lacks = ["check"]`. */
  check?(lock: string, call: Call): Awaitable<boolean | undefined>;
  /** Resets the lease to its full duration. Returns the same as `check`. */
  extend?(lock: string, call: Call): Awaitable<boolean | undefined>;
  /** Whether the lock was held until this release; `undefined` if unknown. */
  release(lock: string, call: Call): Awaitable<boolean | undefined>;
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

/** Reports that the library noticed the loss of a lock, for the holder of `call` or for all. */
export function lost(lock: string, call?: Call): void;

/** Awaits an `acquire` that has no timeout, and throws `Refused` after `wait`. A later grant is undone. */
export function within<T>(wait: number, acquire: () => Awaitable<T>, undo: (result: T) => unknown): Promise<T>;

/** Returns the version of an installed package. */
export function versionOf(name: string): string;
