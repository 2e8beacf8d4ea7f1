package nemesis

import (
	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/gen"
)

func init() {
	makers["zone"] = func(c *cluster.Cluster) Nemesis { return &zoneKill{kill{c: c}} }
	makers["zone-cut"] = func(c *cluster.Cluster) Nemesis {
		return &zoneCut{links{c: c, name: "zone-cut"}}
	}
}

func needsZones(caps cluster.Caps) string {
	if caps.Layout.Zones == "" {
		return "the nodes have no zones"
	}
	return ""
}

// drawZone divides the nodes into those of one zone and the rest.
func drawZone(draws *gen.Stream, v View) (zone string, in, out []string) {
	zone = v.Zones[v.Nodes[draws.Intn(len(v.Nodes))]]
	for _, name := range v.Nodes {
		if v.Zones[name] == zone {
			in = append(in, name)
		} else {
			out = append(out, name)
		}
	}
	return zone, in, out
}

// zoneKill kills all nodes of a zone.
type zoneKill struct{ kill }

func (z *zoneKill) Name() string                   { return "zone" }
func (z *zoneKill) Needs(caps cluster.Caps) string { return needsZones(caps) }

func (z *zoneKill) Next(draws *gen.Stream, v View) Fault {
	zone, in, _ := drawZone(draws, v)
	return Fault{Nemesis: z.Name(), What: zone, Nodes: in, Hold: v.hold(draws)}
}

// zoneCut cuts the links between one zone and the others.
type zoneCut struct{ links }

func (z *zoneCut) Needs(caps cluster.Caps) string { return needsZones(caps) }

func (z *zoneCut) Next(draws *gen.Stream, v View) Fault {
	zone, in, out := drawZone(draws, v)
	return Fault{Nemesis: z.Name(), What: zone, Down: in, Hold: v.hold(draws),
		Rules: between(in, out, cutRule)}
}
