"""The parts of app.py: keyed records from many producers to many partitions, while consumers follow."""
