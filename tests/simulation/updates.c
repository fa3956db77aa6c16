#include "tests/simulation/updates.h"

#include "tests/simulation/answers.h"
#include "tests/simulation/clients.h"
#include "tests/simulation/erasures.h"
#include "tests/simulation/oracle.h"

/* Mostly open, so that payments go on; whoever closes an account rarely finds it empty. */
void updates_write(struct dice *dice, struct buffer *out, uint64_t number)
{
    const int account = (int)dice_between(dice, 1, ORACLE_ACCOUNTS - 1);
    const char *state = dice_chance(dice, 70)   ? "open"
                        : dice_chance(dice, 70) ? "frozen"
                                                : "closed";
    write_format(out, "{\"id\":\"%s\",\"state\":\"%s\"", model_account_name(account), state);
    if (dice_chance(dice, 30)) {
        write_format(out, ",\"overdraft\":\"%llu\"", (unsigned long long)dice_below(dice, 1000));
    }
    if (number % 3 == 0 || erasures_begun()) {
        write_format(out, ",\"metadata\":%s",
                     model_metadata(1 + (int)(number / 3 % MODEL_METADATA_LAST)));
    }
    if (dice_chance(dice, 50)) {
        write_format(out, ",\"if_seq\":%llu", (unsigned long long)answers_acknowledged());
    }
    write_format(out, "}");
}

void updates_take(const struct account_update *from, struct model_command *command)
{
    command->has_state = from->has_state;
    command->state = (enum account_state)from->state;
    command->has_overdraft = from->has_overdraft;
    command->unlimited = from->overdraft.kind == OVERDRAFT_UNLIMITED;
    command->limit = from->overdraft.limit;
    command->tier = from->has_tier ? model_tier_of(from->tier) : 0;
    command->has_if_seq = from->has_if_seq;
    command->if_seq = from->if_seq;
    command->credit.expires_ns = from->has_expires_at ? from->expires_at_ns : 0;
    for (int i = 1; i <= MODEL_METADATA_LAST && from->has_metadata; i++) {
        const bool same = text_equal(from->metadata, text_of(model_metadata(i)));
        command->metadata = same ? i : command->metadata;
    }
}
