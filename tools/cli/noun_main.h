/* For a program that is one noun of `pleiad`. */
#ifndef PL_TOOLS_CLI_NOUN_MAIN_H
#define PL_TOOLS_CLI_NOUN_MAIN_H

/* Its main(). It takes the noun's options, with or without the noun before them. */
int tool_main_of_noun(const char *name, int argc, char **argv);

#endif
