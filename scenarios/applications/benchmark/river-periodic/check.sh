#!/bin/sh
# Every whole period since the set-up has a report. The period is INTERVAL.
exec psql -c "DO \$\$
DECLARE
    step interval := '${INTERVAL:-1h}';
    missed timestamptz;
BEGIN
    SELECT min(start) INTO missed
    FROM generate_series((SELECT date_bin(step, min(made), 'epoch') + step FROM reports), now() - step, step) AS start
    WHERE NOT EXISTS (SELECT FROM reports WHERE made >= start AND made < start + step);
    ASSERT missed IS NULL, format('no report in the period from %s', missed);
END \$\$"
