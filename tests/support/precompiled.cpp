// Owns the precompiled header of the tests. An executable, so that it has their compiler flags.
int main() {}
