/* Random views, as answers have them. */
#include "tests/support/forms.h"

#include "tests/support/check.h"

static struct u192 forms_total(struct forms *forms)
{
    struct u192 total = u192_of(forms_counter(forms));
    total.words[2] = forms_coin(forms) ? forms_below(forms, 1000) : 0;
    return total;
}

void forms_account_shown(struct forms *forms, struct account_shown *view)
{
    *view = (struct account_shown){
        .id = forms_account_id(forms),
        .currency = forms_currency_code(forms),
        .scale = (uint8_t)forms_below(forms, CURRENCY_SCALE_MAX + 1),
        .state = (enum account_state)forms_below(forms, ACCOUNT_STATE_MAX + 1),
        .debit_normal = forms_coin(forms),
        .posted = forms_balance(forms),
        .held = forms_counter(forms),
        .debits_posted = forms_total(forms),
        .credits_posted = forms_total(forms),
        .debits_held = forms_counter(forms),
        .credits_held = forms_counter(forms),
        .entries = forms_below(forms, 1000000),
        .changed_seq = forms_below(forms, SEQ_MAX + 1),
        .tier = forms_coin(forms) ? TEXT("verified") : (struct text){0},
        .seq = forms_below(forms, SEQ_MAX + 1),
        .term = forms_below(forms, 1000),
        .time_ns = forms_time(forms),
    };
    forms_overdraft(forms, &view->overdraft_kind, &view->overdraft_limit);
    view->available = view->overdraft_kind == OVERDRAFT_LIMIT ? forms_balance(forms) : 0;
    if (forms_coin(forms)) {
        name_set(&view->main, forms_account_id(forms));
        name_set(&view->pays, TEXT("revenue:*"));
        name_set(&view->expires_to, forms_account_id(forms));
        view->expires_ns = INT64_C(1) << forms_below(forms, 62);
    } else if (forms_coin(forms)) {
        view->is_main = true;
        view->expiring = forms_total(forms);
        view->next_expiry_ns = INT64_MAX;
    }
}

void forms_currency_shown(struct forms *forms, struct currency_shown *view)
{
    *view = (struct currency_shown){
        .code = forms_currency_code(forms),
        .scale = (uint8_t)forms_below(forms, CURRENCY_SCALE_MAX + 1),
        .seq = forms_below(forms, SEQ_MAX + 1),
        .term = forms_below(forms, 1000),
        .time_ns = forms_time(forms),
        .debits_posted = forms_total(forms),
        .credits_posted = forms_total(forms),
        .debits_held = forms_total(forms),
        .credits_held = forms_total(forms),
        .accounts_count = forms_below(forms, 1000000),
    };
}

void forms_payment_shown(struct forms *forms, struct payment_shown *view)
{
    forms_payment(forms, true, &view->payment);
    forms_outcome(forms, COMMAND_PAYMENT, &view->outcome);
    view->outcome.short_form = view->payment.short_form;
    for (uint32_t i = 0; view->outcome.code == CODE_OK && i < 2 * view->payment.legs_count; i++) {
        view->entries[i] = (struct entry_shown){.balance = forms_balance(forms),
                                                .number = 1 + forms_below(forms, 1000000)};
    }
    for (uint32_t i = 0; view->outcome.code == CODE_OK && i < view->payment.legs_count; i++) {
        view->taken[i] = forms_coin(forms) ? view->payment.legs[i].amount : 0;
        view->refunded[i] = view->taken[i] / 2;
    }
    view->by = forms_coin(forms) ? (struct sender_shown){"app"} : (struct sender_shown){""};
    view->wait = (struct wait_shown){.first_seq = 7,
                                     .ends_ns = 9,
                                     .count = 2,
                                     .rules = {{"big", 2, 1, {TEXT("anna")}}, {"fraud", 1, 0}}};
    view->original_reference = forms_coin(forms) ? TEXT("order 7") : TEXT("");
}
