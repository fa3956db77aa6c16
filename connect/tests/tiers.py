"""Which tier runs a test. One that is not named here belongs to the ci tier."""

# Parts of test names. Together they use each connector and format that needs no other software.
QUICK = (
    "a_csv_file_gets_its_balances", "a_large_batch_matches", "items_in_transit_explain",
    "csv_selects_by_effective_time", "csv_adds_up", "camt053_has_the_statement",
    "camt053_is_valid", "a_restricted_key_gets", "a_zone_moves", "periods_meet",
    "every_reference_and_text", "whole_days_match", "errors_that_cancel_out",
    "each_planted_difference", "camt_entries_are_split", "csv_is_read_in_the_forms_that_banks",
    "a_missing_driver_is_named", "every_final_event_arrives", "the_documented_receiver",
    "the_sender_and_the_leader_are_killed")
RELEASE = ("a_copy_of_release_0_2_0", "release_0_2_0_copied", "with_release_0_2_0",
           "release_0_3_0", "release_0_4_0", "pip_installs", "the_view_of_holds_agrees")


def tier_of(name):
    for tier, parts in (("quick", QUICK), ("release", RELEASE)):
        if any(part in name for part in parts):
            return tier
    return "ci"


def unmatched(names):
    return [part for part in QUICK + RELEASE if not any(part in name for name in names)]
