CREATE TABLE products (name text, price numeric);
INSERT INTO products VALUES ('tea', 3), ('coffee', 4);
