"""Compares the results of two commits, so that no verdict changes unnoticed.

__main__    the command, and how differences are listed
inputs      what is analyzed
worker      the process in which one commit analyzes it all
"""
