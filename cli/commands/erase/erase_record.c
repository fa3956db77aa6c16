/* Reads a record from its event, prints it, and sends its erasure. */
#include "cli/commands/erase/erase_record.h"

struct erase_record erase_record_of(const struct value *event)
{
    struct erase_record record = {.seq = member_integer(event, "seq"),
                                  .is_payment = member(event, "legs") != NULL,
                                  .has_metadata = member(event, "metadata") != NULL};
    text_copy(record.time, sizeof(record.time), member_text(event, "time"));
    text_copy(record.type, sizeof(record.type), member_text(event, "type"));
    text_copy(record.id, sizeof(record.id), member_text(event, "id"));
    return record;
}

void erase_record_print(struct console *console, const char *state,
                        const struct erase_record *record)
{
    (void)fprintf(console->out,
                  console->json
                      ? "{\"state\":\"%s\",\"seq\":%lld,\"time\":\"%s\",\"type\":\"%s\"}\n"
                      : "%s: seq %lld  %s  %s\n",
                  state, (long long)record->seq, record->time, record->type);
}

enum result { RESULT_OPEN, RESULT_ERASED, RESULT_NOT_ERASABLE };

static enum result result_of(const struct value *result, struct text code)
{
    return result != NULL                           ? RESULT_ERASED
           : text_equal(code, TEXT("not_erasable")) ? RESULT_NOT_ERASABLE
                                                    : RESULT_OPEN;
}

static void params_write(struct json_writer *writer, const struct erase_record *record)
{
    json_field_signed(writer, "record", record->seq);
    json_field_string(writer, "record_time", record->time);
    json_object_close(writer);
}

/* Sends up to ENVELOPES_MAX erasures in one message. One that fails stays RESULT_OPEN. */
static enum client_exit many_erase(struct console *console, const struct erase_record *records,
                                   uint32_t count, enum result results[ENVELOPES_MAX])
{
    struct reply reply;
    buffer_clear(&console->params);
    struct json_writer writer = json_writer_of(&console->params);
    json_array_open(&writer);
    for (uint32_t i = 0; i < count; i++) {
        json_object_open(&writer);
        json_field_string(&writer, "jsonrpc", "2.0");
        json_field_unsigned(&writer, "id", i);
        json_field_string(&writer, "method", "metadata.erase");
        json_key(&writer, "params");
        json_object_open(&writer);
        params_write(&writer, &records[i]);
        json_object_close(&writer);
    }
    json_array_close(&writer);
    const enum call_end sent =
        caller_call_many(console->caller, "metadata.erase", text_in(&console->params), &reply);
    if (sent != CALL_DONE) {
        return console_end(console, sent, &reply);
    }
    for (const struct value *one = value_first(reply.result); one != NULL; one = value_next(one)) {
        struct reply answer;
        uint64_t id = 0;
        if (reply_read(one, &answer) && request_id_number(&answer.id, &id) && id < count) {
            results[id] = result_of(answer.result, answer.code);
        }
    }
    return CLIENT_DONE;
}

/* A single call has retries, and reports its error as every other command does. */
static enum client_exit one_erase(struct console *console, const struct erase_record *record,
                                  enum result *result)
{
    struct reply reply = {.result = NULL};
    enum call_end sent = CALL_DONE;
    struct json_writer writer = console_params(console);
    params_write(&writer, record);
    const enum client_exit end = console_send(console, "metadata.erase", &sent, &reply);
    *result = result_of(reply.result, reply.code);
    return end == CLIENT_DONE && *result == RESULT_OPEN ? console_end(console, sent, &reply) : end;
}

enum client_exit erase_records_send(struct console *console, const struct erase_record *all,
                                    uint32_t all_count, struct erase_counts *counts)
{
    enum client_exit end = CLIENT_DONE;
    for (uint32_t at = 0; at < all_count && end == CLIENT_DONE; at += ENVELOPES_MAX) {
        const struct erase_record *records = &all[at];
        const uint32_t left = all_count - at;
        const uint32_t count = left < ENVELOPES_MAX ? left : ENVELOPES_MAX;
        enum result results[ENVELOPES_MAX] = {RESULT_OPEN};
        end = many_erase(console, records, count, results);
        for (uint32_t i = 0; i < count; i++) {
            if (results[i] == RESULT_OPEN && end == CLIENT_DONE) {
                end = one_erase(console, &records[i], &results[i]);
            }
            if (results[i] == RESULT_NOT_ERASABLE) {
                erase_record_print(console, "not_erasable", &records[i]);
                counts->not_erasable++;
            }
            counts->erased += results[i] == RESULT_ERASED;
        }
    }
    return end;
}
