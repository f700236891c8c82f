"""Starts the driver: `python -I FOLDER ARGUMENTS`. The package describes the arguments."""
import sys

from horahora_driver.command import main

main(sys.argv[1:])
