#!/bin/sh
# A wrapper of rustc. Cargo compiles each library a second time for its unit tests, and optimising
# that copy takes far longer than the tests run. The crates that it depends on stay optimised.
case " $* " in
    *lib.rs\ *' --test '*) exec "$@" -C opt-level=0 -C debug-assertions=off ;;
    *) exec "$@" ;;
esac
