"""Each worker sells an item now and then, and takes it from the stock."""

import os
import sys
import time

import django
import pymysql
from django.conf import settings
from django.db import connection, models, transaction

pymysql.install_as_MySQLdb()
database = {"NAME": "app", "USER": "root", "HOST": os.environ["MYSQL_HOST"]}
settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.mysql", **database}})
django.setup()


class Product(models.Model):
    stock = models.IntegerField()

    class Meta:
        app_label = "shop"


class Sale(models.Model):
    seller = models.CharField(max_length=50)

    class Meta:
        app_label = "shop"


def setup() -> None:
    with connection.schema_editor() as editor:
        editor.create_model(Product)
        editor.create_model(Sale)
    Product.objects.create(stock=1000)


@transaction.atomic
def sell(seller: str) -> None:
    products = Product.objects
    product = (products.select_for_update() if os.environ["FIXED"] == "1" else products).get()
    Sale.objects.create(seller=seller)
    product.stock -= 1
    product.save()


if sys.argv[1] == "setup":
    setup()
else:
    name = os.environ["WORKER_NAME"]
    time.sleep(int(name.rsplit("-", 1)[1]))
    while True:
        sell(name)
        time.sleep(5)
