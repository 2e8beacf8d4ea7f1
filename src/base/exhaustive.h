/*
 * Makes a switch that omits a value of its enum a compile error, with or
 * without a default label and whatever warning flags the build uses.
 *
 * Headers that define a table of commands or requests include this file, so it
 * applies to all code that can see the table. test/tables checks the result.
 */
#ifndef BASE_EXHAUSTIVE_H
#define BASE_EXHAUSTIVE_H

#pragma GCC diagnostic error "-Wswitch"
#pragma GCC diagnostic error "-Wswitch-enum"

#endif
