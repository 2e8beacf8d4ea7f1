/*
 * When a group without a leader counts as halted.
 */
#include <criterion/criterion.h>
#include <ctype.h>

#include "cluster/directory/directory.h"
#include "node/control/survey.h"

/* A letter for each replica: running, parked or silent. Capitals vote. */
static bool lacks_voters(const char *letters)
{
	enum survey_state states[DIRECTORY_REPLICAS_MAX] = { SURVEY_RUNNING };
	struct directory_group group = { .group = 1 };

	for (; *letters; letters++) {
		unsigned at = group.replica_count++;

		group.replicas[at].role = isupper(*letters)
						  ? DIRECTORY_REPLICA_VOTER
						  : DIRECTORY_REPLICA_STANDBY;
		if (tolower(*letters) == 'p')
			states[at] = SURVEY_PARKED;
		if (tolower(*letters) == 's')
			states[at] = SURVEY_SILENT;
	}
	return survey_lacks_voters(&group, states);
}

Test(survey, a_majority_of_voters_can_still_elect)
{
	const char *groups[] = {
		"Rp", "RRP", "RRPs", "RRRpp", "RRRPP", "RRRPS"
	};

	for (size_t i = 0; i < ARRAY_LEN(groups); i++)
		cr_expect(!lacks_voters(groups[i]), "%s", groups[i]);
}

Test(survey, only_a_parked_voter_halts_a_group)
{
	const char *groups[] = { "P", "Prr", "RP", "RPS", "RPPrr", "RRPSS" };

	for (size_t i = 0; i < ARRAY_LEN(groups); i++)
		cr_expect(lacks_voters(groups[i]), "%s", groups[i]);
	cr_expect(!lacks_voters("RSSp"));
}
