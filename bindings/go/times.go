package shardbus

import (
	"encoding/binary"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

const (
	zonedLayout    = "2006-01-02T15:04:05.999999999-07:00"
	fixedZoneLabel = "_name=" // tells time.FixedZone("CET", 3600) from the zone with summer time
)

func isInstant(at time.Time) bool {
	return at.Location() == time.UTC || at.Location() == time.Local
}

func needs96Bits(at time.Time) bool { return uint64(at.Unix())>>34 != 0 }

// time keeps the location in stored data. Both Local and UTC must be timestamps for the other
// languages, and 0.2.0 loaded timestamps as Local. So UTC is written wider than it has to be.
func (w *writer) time(at time.Time) error {
	switch {
	case !w.stored || at.Location() == time.Local || at == time.Time{}:
		return w.EncodeTime(at)
	case !isInstant(at):
		text := formatZoned(at)
		if loaded, err := parseZoned(text); err != nil || formatZoned(loaded) != text {
			w.EncodeTime(at)
			return w.converted(
				fmt.Errorf("the time %s could not be loaded; convert it with UTC()", text))
		}
		return w.EncodeString(text)
	case needs96Bits(at):
		w.out.Write([]byte{msgpcode.Ext16, 0, 12, 0xff})
	default:
		w.out.Write([]byte{msgpcode.Ext8, 12, 0xff})
	}
	var body [12]byte
	binary.BigEndian.PutUint32(body[:], uint32(at.Nanosecond()))
	binary.BigEndian.PutUint64(body[4:], uint64(at.Unix()))
	w.out.Write(body[:])
	return nil
}

func (r *reader) time(v reflect.Value, s *shape, found form) error {
	start, at := r.offset(), v.Addr().Interface().(*time.Time)
	item, err := r.read(r.depth) // checks the length before the library allocates it
	switch {
	case err != nil:
		return err
	case found == formText:
		text, _ := item.(str)
		if *at, err = parseZoned(string(text)); err != nil {
			return r.refuse("%.80q is not a usable RFC 3339 time: %.200s", text, err)
		}
		return nil
	case found != formExtension && r.exact:
		return r.misfit(found, s)
	}
	r.seek(start)
	if *at, err = r.decoder.DecodeTime(); err != nil {
		return r.misfit(found, s)
	}
	*at = r.located(*at, r.data[start])
	return nil
}

func (r *reader) located(at time.Time, code byte) time.Time {
	if r.stored && (code == msgpcode.Ext16 || code == msgpcode.Ext8 && !needs96Bits(at)) {
		return at.UTC()
	}
	return at
}

func formatZoned(at time.Time) string {
	layout, name := zonedLayout, at.Location().String()
	abbreviation, offset := at.Zone()
	if offset%60 != 0 {
		layout += ":00"
	}
	if name == "" {
		return at.Format(layout)
	}
	if start, end := at.ZoneBounds(); start.IsZero() && end.IsZero() && name == abbreviation {
		name = fixedZoneLabel + name
	}
	return at.Format(layout) + "[" + name + "]"
}

var zones sync.Map // by name; loading one reads a file

func parseZoned(text string) (time.Time, error) {
	stamp, name, _ := strings.Cut(strings.TrimSuffix(text, "]"), "[")
	at, err := time.Parse(zonedLayout+":00", stamp)
	if err != nil {
		at, err = time.Parse(time.RFC3339Nano, stamp)
	}
	switch _, offset := at.Zone(); {
	case err != nil || name == "" && strings.HasSuffix(stamp, "Z"):
		return at, err
	case name == "" || strings.HasPrefix(name, fixedZoneLabel):
		return at.In(time.FixedZone(strings.TrimPrefix(name, fixedZoneLabel), offset)), nil
	case strings.Contains(name, "//") || strings.Contains(name, "."): // these would fill the cache
		return at, fmt.Errorf("unknown time zone %s", name)
	}
	zone, known := zones.Load(name)
	if !known {
		if zone, err = time.LoadLocation(name); err != nil {
			return at, fmt.Errorf("%w (import time/tzdata if the system has no zones)", err)
		}
		zones.Store(name, zone)
	}
	return at.In(zone.(*time.Location)), nil
}
