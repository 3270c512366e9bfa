import shop
import tasks

shop.produce(tasks.report)
