"""A read-write lock and a semaphore. Each is a sorted set of owners, scored by their expiry."""

from typing import ClassVar

from renewed import Renewed

EXPIRE = """
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now)
local owners = redis.call('ZRANGE', KEYS[1], 0, -1)
"""
ADD = """
redis.call('ZADD', KEYS[1], now + ARGV[2], ARGV[1])
return 1
"""
UNLESS_OWNER = "if not redis.call('ZSCORE', KEYS[1], ARGV[1]) then return 0 end"
UNLESS_COMPATIBLE = """
for _, owner in ipairs(owners) do
  if owner:sub(1, 1) == 'w' or ARGV[1]:sub(1, 1) == 'w' then return 0 end
end"""
UNLESS_PERMIT = "if #owners >= 2 then return 0 end"
COMMON = {
    "renew": EXPIRE + UNLESS_OWNER + ADD,
    "free": EXPIRE + "return redis.call('ZREM', KEYS[1], ARGV[1])",
}


class ReadWrite(Renewed):
    tokens, modes = False, True
    scripts: ClassVar = {"take": EXPIRE + UNLESS_COMPATIBLE + ADD, **COMMON}


class Semaphore(Renewed):
    tokens, permits = False, 2
    scripts: ClassVar = {"take": EXPIRE + UNLESS_PERMIT + ADD, **COMMON}
