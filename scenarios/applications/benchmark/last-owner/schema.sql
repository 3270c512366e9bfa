CREATE TABLE members (organization int, name text, role text NOT NULL, PRIMARY KEY (organization, name));
INSERT INTO members VALUES (1, 'ada', 'owner'), (1, 'ben', 'owner'), (1, 'cleo', 'member');
