package payledger

import (
	"encoding/json"
	"reflect"
	"testing"
)

const batchReply = `{"jsonrpc":"2.0","id":7,"result":{"seq":9,"results":[{"result":{"id":"a",` +
	`"status":"posted","seq":9223372036854775807,"term":0,"time":"2026-01-02T03:04:05.000000006Z",` +
	`"replayed":true,"keep":false,"ends_at":null,"newer":[{"x":"]}"}],"approvals":[],"balances":[` +
	`{"account":"caf\u00e9","posted":"-5192296858534827628530496329220095"},{"account":"é","held":"10"}],` +
	`"legs":[{"amount":"3","debit_entry":12}]}},{"error":{"code":-1,"data":{"code":"unknown"}}}]}}`

// agrees reports whether the scanner accepts the text, and then compares it with encoding/json.
func agrees(t *testing.T, text string) bool {
	got := scanPayments([]byte(text), 2)
	if got == nil {
		return false
	}
	var want struct {
		ID     *int64
		Error  *RPCError
		Result struct{ Results []reply }
	}
	err := json.Unmarshal([]byte(text), &want)
	items := want.Result.Results
	for i := range items {
		if err == nil && items[i].Result != nil {
			err = json.Unmarshal(items[i].Result, &items[i].paid)
		}
	}
	if err != nil || !reflect.DeepEqual(got, &reply{ID: want.ID, Error: want.Error, items: items}) {
		t.Fatalf("the scanner differs from encoding/json (%v) on %s", err, text)
	}
	return true
}

func TestTheScannerAgreesWithEncodingJSON(t *testing.T) {
	if !agrees(t, batchReply) {
		t.Fatal("the scanner rejects an ordinary reply")
	}
	agrees(t, `{"error":{"code":-1},`+batchReply[1:])
	for at := 0; at < len(batchReply); at++ {
		before, after := batchReply[:at], batchReply[at+1:]
		agrees(t, before)
		agrees(t, before+after)
		for _, one := range []byte("\"\\,:{}[]09-+.e \n\xff") {
			agrees(t, before+string([]byte{one})+after)
			agrees(t, before+string([]byte{batchReply[at], one})+after)
		}
	}
}

func TestTypedAndRawPaymentsHaveTheSameTraits(t *testing.T) {
	id := NewID()
	for _, params := range []any{PayParams{ID: id}, ReserveParams{ID: id, Legs: make([]Leg, 3)},
		RefundAllParams{ID: id, Refund: id}, CaptureAllParams{ID: id, Capture: id},
		ReleaseParams{ID: id, Release: id}, PaymentCreateParams{ID: id, Raise: id}} {
		text, _ := json.Marshal(params)
		typed, _ := newCall("payment.create", params)
		raw, _ := newCall("payment.create", json.RawMessage(text))
		if typed.done = raw.done; !reflect.DeepEqual(typed, raw) {
			t.Errorf("the calls differ for %s", text)
		}
	}
}
