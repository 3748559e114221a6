using System.Text;
using System.Text.Json;
using Buoy.Service;

namespace Buoy.Shell.Status;

/// <summary>The cluster status as JSON (crm --json status).</summary>
public static class StatusJson
{
    /// <summary>Writes one object with the nodes, resources and failures, followed by a line feed.</summary>
    public static void Write(TextWriter output, IStatusView view)
    {
        using var stream = new MemoryStream();
        using (var w = new Utf8JsonWriter(stream, new JsonWriterOptions { Indented = true }))
        {
            w.WriteStartObject();
            w.WriteString("dc", view.Nodes.FirstOrDefault(n => n.IsDc)?.Name);
            w.WriteBoolean("quorate", view.Status.HasQuorum);
            w.WriteBoolean("maintenance", view.Status.MaintenanceMode);
            w.WriteStartArray("nodes");
            foreach (NodeView n in view.Nodes)
            {
                w.WriteStartObject();
                w.WriteString("name", n.Name);
                w.WriteString("id", n.Id);
                w.WriteString("state", n.State);
                w.WriteBoolean("online", n.Online);
                w.WriteBoolean("standby", n.Standby);
                w.WriteBoolean("maintenance", n.Maintenance);
                w.WriteEndObject();
            }

            w.WriteEndArray();
            Resources(w, view.Resources);
            w.WriteStartArray("failures");
            foreach (OperationView f in view.Failures)
            {
                w.WriteStartObject();
                w.WriteString("resource", f.Resource);
                w.WriteString("operation", f.Task);
                w.WriteString("node", f.Node);
                w.WriteNumber("rc", f.Rc);
                w.WriteString("reason", f.ExitReason);
                w.WriteString("at", f.LastChange.UtcDateTime);
                w.WriteEndObject();
            }

            w.WriteEndArray();
            w.WriteEndObject();
        }

        output.Write(Encoding.UTF8.GetString(stream.ToArray()) + "\n");
    }

    private static void Resources(Utf8JsonWriter w, IReadOnlyList<ResourceView> resources)
    {
        w.WriteStartArray("resources");
        foreach (ResourceView r in resources)
        {
            w.WriteStartObject();
            w.WriteString("id", r.Id);
            w.WriteString("kind", r.Kind);
            if (r.Kind == "primitive")
            {
                w.WriteString("agent", r.Agent);
                w.WriteString("role", r.Role);
                w.WriteStartArray("nodes");
                foreach ((NodeView node, string _) in r.On)
                {
                    w.WriteStringValue(node.Name);
                }

                w.WriteEndArray();
                w.WriteBoolean("failed", r.Failed);
                w.WriteBoolean("managed", r.Managed);
            }
            else
            {
                Resources(w, r.Children);
            }

            w.WriteEndObject();
        }

        w.WriteEndArray();
    }
}
