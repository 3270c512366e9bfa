# Django must be configured before its applications are imported.
import os
import sys

from django.conf import settings
from django.core.wsgi import get_wsgi_application

FIXED = os.environ["FIXED"] == "1"
settings.configure(
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["*"],
    SECRET_KEY="test",
    # This Django's error report loops forever on the cyclic causes of django-redis's exceptions.
    LOGGING_CONFIG=None,
    INSTALLED_APPS=["django.contrib.contenttypes", "django.contrib.auth", "waffle"],
    DATABASES={
        "default": {
            "ENGINE": "django.db.backends.postgresql",
            "NAME": "postgres",
            "USER": "postgres",
            "HOST": "postgres",
            "CONN_MAX_AGE": 600,
        }
    },
    # A flush after the commit can still be lost or overtaken, so the fix also lets entries expire.
    CACHES={
        "default": {
            "BACKEND": "django_redis.cache.RedisCache",
            "LOCATION": os.environ["REDIS_URL"],
            "TIMEOUT": 10 if FIXED else None,
        }
    },
)
application = get_wsgi_application()

import waffle
from django.db import transaction
from django.http import HttpRequest, JsonResponse
from django.urls import path
from waffle.models import Switch

NAMES = ["search", "checkout", "banner"]


def home(request: HttpRequest) -> JsonResponse:
    return JsonResponse({name: waffle.switch_is_active(name) for name in NAMES})


@transaction.atomic  # as in Django's admin
def toggle(request: HttpRequest, name: str) -> JsonResponse:
    switch = Switch.objects.get(name=name)
    switch.active = not switch.active
    switch.save()
    if FIXED:
        transaction.on_commit(switch.flush)
    return JsonResponse({name: switch.active})


urlpatterns = [path("", home), path("toggle/<name>", toggle)]

if sys.argv[1] == "setup":
    from django.core.management import call_command

    call_command("migrate", verbosity=0)
    for name in NAMES:
        Switch.objects.create(name=name)
elif sys.argv[1] == "check":
    for switch in Switch.objects.all():
        if waffle.switch_is_active(switch.name) != switch.active:
            sys.exit(f"{switch.name} is saved as {switch.active}, but users get the opposite")
else:
    from waitress import serve

    serve(application, port=3000)
