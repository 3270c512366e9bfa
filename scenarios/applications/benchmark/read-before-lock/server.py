import os

from flask import Flask, request
from sqlalchemy import create_engine, text
from waitress import serve

app = Flask(__name__)
engine = create_engine(
    os.environ["DATABASE_URL"].replace("postgresql:", "postgresql+psycopg2:"),
    connect_args={"options": "-c idle_in_transaction_session_timeout=20s"},
)
FIXED = os.environ["FIXED"] == "1"


@app.post("/redeem")
def redeem() -> tuple[dict[str, str], int]:
    voucher = {"id": request.json["voucher"]}
    left = text("SELECT max_usages - redeemed FROM vouchers WHERE id = :id")
    with engine.begin() as db:
        if db.scalar(left, voucher) < 1:
            return {"error": "used up"}, 409
        db.execute(text("SELECT id FROM events WHERE id = 1 FOR UPDATE"))
        if FIXED and db.scalar(left, voucher) < 1:
            return {"error": "used up"}, 409
        db.execute(text("INSERT INTO tickets (voucher) VALUES (:id)"), voucher)
        db.execute(text("UPDATE vouchers SET redeemed = redeemed + 1 WHERE id = :id"), voucher)
    return {}, 200


serve(app, port=3000)
