/*
 * The decision of a blank node, and the proofs of the secret.
 */
#include <criterion/criterion.h>

#include <stdio.h>
#include <string.h>

#include "cluster/plan/bootstrap/decide.h"

#define STRONG "0123456789abcdef0123456789abcdef"

static struct sha256 key_of(unsigned number)
{
	return (struct sha256){ { (uint8_t)number } };
}

/* Three blank listed nodes, as node `own` sees them. Node 4 is a later one. */
static struct bootstrap_survey survey_by(unsigned own)
{
	static const char *const addresses[] = { "a:1", "b:1", "c:1", "d:1" };
	struct bootstrap_survey survey = {
		.key = key_of(own),
		.can_create = true,
		.may_create = true,
		.listed = 3,
		.own = own - 1,
	};

	for (unsigned i = 0; i < 4; i++)
		survey.at[i] = (struct bootstrap_finding){
			.address = addresses[i],
			.has_key = true,
			.key = key_of(i + 1),
			.state = { .position = i < 3 ? i + 1 : 0 },
		};
	return survey;
}

static void make_member(struct bootstrap_finding *finding, const char *cluster)
{
	finding->state.phase = BOOTSTRAP_ADMITS;
	(void)snprintf(finding->state.cluster, sizeof(finding->state.cluster),
		       "%s", cluster);
}

static void make_silent(struct bootstrap_finding *finding)
{
	*finding = (struct bootstrap_finding){ .address = finding->address,
					       .failure = "no answer" };
}

static struct bootstrap_decision expect(const struct bootstrap_survey *survey,
					const struct bootstrap_survey *before,
					unsigned turn,
					enum bootstrap_action action)
{
	struct buf why = { 0 };
	struct bootstrap_decision decision =
		bootstrap_decide(survey, before, turn, &why);

	cr_assert_eq(decision.action, action, "%s", buf_cstr(&why));
	buf_fini(&why);
	return decision;
}

/* Even if an earlier survey had the same keys. */
static void expect_wait(const struct bootstrap_survey *survey, const char *text)
{
	struct buf why = { 0 };

	cr_assert_eq(bootstrap_decide(survey, survey, 0, &why).action,
		     BOOTSTRAP_WAIT);
	cr_assert(strstr(buf_cstr(&why), text), "%s", buf_cstr(&why));
	buf_fini(&why);
}

Test(bootstrap, a_reminder_prevents_only_a_new_cluster)
{
	struct bootstrap_survey survey = survey_by(1);

	survey.survivor = "d";
	expect_wait(&survey, "d is in a cluster that no listed node remembers");
	make_member(&survey.at[1], "x");
	expect(&survey, NULL, 0, BOOTSTRAP_JOIN);
}

Test(bootstrap, the_first_node_creates_after_two_equal_surveys)
{
	struct bootstrap_survey before = survey_by(1);
	struct bootstrap_survey survey = before;

	expect(&survey, NULL, 0, BOOTSTRAP_CONFIRM);
	expect(&survey, &before, 0, BOOTSTRAP_CREATE);
	survey.at[2].key = key_of(9);
	expect(&survey, &before, 0, BOOTSTRAP_CONFIRM);
}

Test(bootstrap, no_other_node_creates)
{
	for (unsigned own = 2; own <= 4; own++) {
		struct bootstrap_survey survey = survey_by(own);

		expect_wait(&survey, "waiting for a:1 to create the cluster");
	}
}

Test(bootstrap, any_doubt_about_a_listed_node_prevents_creation)
{
	struct bootstrap_survey survey = survey_by(1);

	make_silent(&survey.at[2]);
	expect_wait(&survey, "waiting for c:1 (no answer)");
	survey = survey_by(1);
	survey.at[1].state.phase = BOOTSTRAP_JOINING;
	expect_wait(&survey, "b:1 is joining");
	survey = survey_by(1);
	survey.at[1].state.list = key_of(7);
	expect_wait(&survey, "b:1 has a different bootstrap.members");
	survey = survey_by(1);
	survey.at[2].state.position = 0;
	expect_wait(&survey, "c:1 has not found itself");
	survey = survey_by(1);
	survey.at[2].key = survey.key;
	expect_wait(&survey, "both a:1 and c:1 lead to one node");
	survey = survey_by(1);
	survey.may_create = false;
	expect_wait(&survey, "bootstrap.create is false");
	survey = survey_by(1);
	survey.can_create = false;
	expect_wait(&survey, "must include master and backend");
}

Test(bootstrap, one_member_is_enough_for_a_listed_node)
{
	struct bootstrap_survey survey = survey_by(1);

	make_silent(&survey.at[1]);
	make_member(&survey.at[2], "x");
	cr_assert_eq(expect(&survey, &survey, 0, BOOTSTRAP_JOIN).member,
		     &survey.at[2]);
	survey.at[2].state.phase = BOOTSTRAP_MEMBER;
	expect_wait(&survey, "no listed master is ready");
}

Test(bootstrap, a_later_node_needs_two_members_and_tries_each)
{
	struct bootstrap_survey survey = survey_by(4);

	make_member(&survey.at[0], "x");
	expect_wait(&survey, "two nodes of that list");
	make_member(&survey.at[2], "x");
	cr_assert_eq(expect(&survey, NULL, 0, BOOTSTRAP_JOIN).member,
		     &survey.at[0]);
	cr_assert_eq(expect(&survey, NULL, 1, BOOTSTRAP_JOIN).member,
		     &survey.at[2]);
}

Test(bootstrap, a_node_that_the_member_may_not_list_counts_as_later)
{
	struct bootstrap_survey survey = survey_by(2);

	make_member(&survey.at[0], "x");
	survey.at[0].state.list = key_of(7);
	expect_wait(&survey, "a:1 has a different bootstrap.members");
	survey.at[2] = survey.at[0];
	expect_wait(&survey, "lead to one node");
	survey.at[2].key = key_of(3);
	expect(&survey, NULL, 0, BOOTSTRAP_JOIN);
}

Test(bootstrap, two_clusters_are_left_to_the_operator)
{
	struct bootstrap_survey survey = survey_by(2);

	make_member(&survey.at[0], "x");
	make_member(&survey.at[2], "y");
	expect_wait(&survey, "a:1 and c:1 belong to different clusters");
}

Test(bootstrap, a_node_joins_only_from_its_own_address)
{
	struct bootstrap_survey survey = survey_by(2);

	make_member(&survey.at[0], "x");
	survey.key = key_of(9);
	expect_wait(&survey, "another node answers there");
	make_silent(&survey.at[1]);
	expect_wait(&survey, "waiting for b:1 to lead to this node");
}

Test(bootstrap, a_node_without_an_address_finds_itself_in_the_list)
{
	struct bootstrap_survey survey = survey_by(4);

	survey.finds_address = true;
	make_member(&survey.at[0], "x");
	make_member(&survey.at[2], "x");
	cr_assert_str_eq(expect(&survey, NULL, 0, BOOTSTRAP_JOIN).address,
			 "d:1");
	survey.at[1].key = survey.key;
	cr_assert_str_eq(expect(&survey, NULL, 0, BOOTSTRAP_JOIN).address,
			 "b:1");
	make_silent(&survey.at[1]);
	expect_wait(&survey, "set cluster_address");
}

Test(bootstrap, white_space_is_no_part_of_a_secret)
{
	struct sha256 plain;
	struct sha256 other;

	cr_assert(bootstrap_secret_parse(SLICE_LIT(STRONG), &plain));
	cr_assert(bootstrap_secret_parse(SLICE_LIT(" " STRONG "\r\n"), &other));
	cr_assert(sha256_eq(&plain, &other));
	cr_assert(bootstrap_secret_parse(SLICE_LIT(STRONG "\nx"), &other));
	cr_assert(!sha256_eq(&plain, &other));
}

Test(bootstrap, a_weak_secret_is_refused)
{
	struct sha256 key;

	cr_assert(!bootstrap_secret_parse(SLICE_NONE, &key));
	cr_assert(!bootstrap_secret_parse(
		SLICE_LIT("0123456789abcdef0123456789abcde\r\n"), &key));
	cr_assert(!bootstrap_secret_parse(
		SLICE_LIT("secretsecretsecretsecretsecretsecret"), &key));
}

Test(bootstrap, a_proof_holds_for_one_secret_direction_and_pair_of_keys)
{
	const struct bootstrap_channel good = { key_of(1), key_of(2),
						key_of(3) };
	const struct bootstrap_channel wrong[] = {
		{ key_of(9), key_of(2), key_of(3) },
		{ key_of(1), key_of(9), key_of(3) },
		{ key_of(1), key_of(2), key_of(9) },
		{ key_of(1), key_of(3), key_of(2) },
	};
	struct buf message = { 0 };
	struct slice payload;

	bootstrap_seal(&good, BOOTSTRAP_TO_SERVER, SLICE_LIT("text"), &message);
	cr_assert(bootstrap_unseal(&good, BOOTSTRAP_TO_SERVER,
				   buf_slice(&message), &payload));
	cr_assert(slice_eq(payload, SLICE_LIT("text")));
	cr_assert(!bootstrap_unseal(&good, BOOTSTRAP_TO_CLIENT,
				    buf_slice(&message), &payload));
	for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++)
		cr_assert(!bootstrap_unseal(&wrong[i], BOOTSTRAP_TO_SERVER,
					    buf_slice(&message), &payload));
	for (size_t i = 0; i < message.len; i++) {
		message.data[i] ^= 1;
		cr_assert(!bootstrap_unseal(&good, BOOTSTRAP_TO_SERVER,
					    buf_slice(&message), &payload));
		message.data[i] ^= 1;
	}
	buf_fini(&message);
}
