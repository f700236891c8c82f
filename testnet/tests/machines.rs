//! Old processors, restricted services and unusual file systems.
