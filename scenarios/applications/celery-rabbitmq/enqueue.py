from tasks import ship

for order in (1, 2, 3):
    ship.delay(order)
