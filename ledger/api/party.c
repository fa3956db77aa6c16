/* Finds the accounts that a command names. */
#include "ledger/api/party.h"

#include "ledger/model/commands.h"

static uint32_t party_add(struct party *parties, uint32_t count, const struct ref *ref)
{
    if (ref->number == 0 && ref->text.size == 0) {
        return count;
    }
    parties[count] = (struct party){.ref = ref, .number = ref->number, .id = ref->text};
    return count + 1;
}

uint32_t command_parties(const struct command *command, struct party parties[PARTIES_MAX])
{
    uint32_t count = 0;
    if (command->kind == COMMAND_PAYMENT) {
        for (uint32_t i = 0; i < command->payment.legs_count; i++) {
            count = party_add(parties, count, &command->payment.legs[i].debit);
            count = party_add(parties, count, &command->payment.legs[i].credit);
        }
        return count;
    }
    const struct command_row *row = command_row(command->kind);
    const void *body = &command->payment; /* the union of all kinds */
    for (uint32_t i = 0; i < row->fields_count; i++) {
        const struct field_spec *field = &row->fields[i];
        if (field->type == TYPE_ACCOUNT) {
            count = party_add(parties, count, field_value(field, body));
        } else if (field->type == TYPE_ACCOUNT_ID && row->shown == SHOWN_ACCOUNT) {
            parties[count++] = (struct party){.id = field_text(field, body)};
        }
    }
    return count;
}
