/*
 * A state transfer from this node's own journal, up to an agreed position. The new ledger has none
 * of the old one's rows, so it decides the later entries as any sound ledger does. That repairs a
 * ledger that no peer can replace. It also breaks a tie, and is safe on both sides of it.
 */
#include "node/transfer/transfer.h"

#include "base/system/log.h"
#include "ledger/archive/archive.h"
#include "node/datadir/fault.h"
#include "node/recovery/recovery.h"
#include "node/transfer/journal_download.h"
#include "node/transfer/journal_files.h"

static const char *const PART = "fetch";

static void no_pause(void *data, size_t bytes)
{
    (void)data;
    (void)bytes;
}

/* Makes a complete download of the ledger's records. False: they are corrupt, or the disk is full.
 */
static bool journal_store(struct download *download, struct ledger *ledger, struct position target)
{
    struct node *node = download->node;
    struct archive_piece piece = {.cluster_id = datadir_identity(node->dir)->cluster_id,
                                  .bytes_enough = TRANSFER_FILE_BYTES};
    assert(!download->own_is_sound && target.seq <= ledger_written(ledger).seq);
    download_discard(download);
    bool is_stored = true;
    fault_suspect(true);
    while (is_stored && piece.last < target.seq) {
        buffer_clear(&download->bytes);
        piece.first = piece.last + 1;
        is_stored = archive_write(ledger, &piece, target.seq, no_pause, NULL, &download->bytes) ==
                        STATUS_OK &&
                    journal_file_write(node, ++download->files, text_in(&download->bytes));
    }
    fault_suspect(false);
    if (!is_stored || !digest_equal(&piece.digest, &target.digest)) {
        log_error(PART, "cannot rebuild the ledger from its own journal: the journal is corrupt, "
                        "or the disk is full");
        download_discard(download);
        return false;
    }
    log_warn(PART, "rebuilding the ledger from its own journal up to the agreed seq %llu",
             (unsigned long long)target.seq);
    download->request = (struct journal_request){0};
    download->target = download->end = target;
    download->is_agreed = true;
    return true;
}

bool transfer_from_journal(struct download *download)
{
    struct node *node = download->node;
    struct agreed_marker agreed;
    if (download->own_is_sound || datadir_is_doubted(node->dir) ||
        agreed_marker_read(datadir_fd(node->dir), &agreed) != STATUS_OK) {
        return false;
    }
    struct ledger *own = copy_open(node, datadir_ledger_path(node->dir));
    /* A log repair may have removed the entries after the older position. */
    const bool is_stored =
        own != NULL && ledger_format(own) >= AGREED_STORE_FORMAT &&
        ((agreed.newest.index > agreed.base.index && ledger_written(own).seq >= agreed.newest.seq &&
          journal_store(download, own, agreed.newest)) ||
         (ledger_written(own).seq >= agreed.base.seq && journal_store(download, own, agreed.base)));
    ledger_close(own);
    return is_stored && download_accept(download);
}

void transfer_redecide(struct node *node)
{
    ledger_thread_stored(node->ledger_thread, consensus_last_stored(node->consensus));
    ledger_thread_stop(node->ledger_thread);
    agreed_cancel(node);
    const struct position durable = ledger_written(node->ledger);
    struct position target;
    struct download download;
    download_open(&download, node, &(struct download_options){.wanted.index = durable.index});
    if (!agreed_position(node, &durable, NULL, &target)) {
        log_error(PART, "cannot rebuild the ledger: no position has been agreed since the upgrade "
                        "(docs/reference/recovery.md#tied-ledgers)");
    } else if (journal_store(&download, node->ledger, target)) {
        diverge_give_up(node);
        (void)download_accept(&download); /* otherwise the next start asks the peers */
    }
    download_close(&download);
    node_restart(node);
}
