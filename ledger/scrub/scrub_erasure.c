/* Checks that an erasure has taken effect. An erased record needs no erasure: see `restore`. */
#include "ledger/scrub/scrub_internal.h"

#include "ledger/model/commands.h"

enum status metadata_erase_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    (void)seq;
    const struct metadata_erase *erase = &scrub->command.metadata_erase;
    struct record record;
    enum status status = store_record(scrub->txn, erase->record, &record);
    status = scrub_referred(scrub, row, status, "the record that it erased is missing");
    if (status == STATUS_OK && record.decision.metadata_form != METADATA_ERASED) {
        return scrub_damage(scrub, TABLE_PAYMENTS, key_of_number(&erase->record),
                            "its metadata is still readable after an erasure");
    }
    return status;
}
