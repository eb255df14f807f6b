"""Django's cache and its sessions, at the address that is the first argument. See Clients.java for what it prints."""

import sys

import django
from django.conf import settings

settings.configure(SECRET_KEY="test", CACHES={"default": {
    "BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": sys.argv[1]}})
django.setup()

from django.contrib.sessions.backends.cache import SessionStore  # noqa: E402
from django.core.cache import cache  # noqa: E402

pages = {f"page:{number}": str(number).zfill(10_000) for number in range(2000)}
assert cache.set_many(pages, 600) == []
assert cache.add("visits", 0) and cache.incr("visits") == 1
session = SessionStore()
session["user"] = "ada"
session.save()
print("working", flush=True)
input()

assert cache.get_many(pages) == pages and cache.incr("visits") == 2 and cache.touch("visits", 5)
assert SessionStore(session.session_key)["user"] == "ada"
cache.delete_many(pages)
assert cache.get("page:1") is None and cache.clear()
print("done")
