using System.Globalization;
using System.Text.Json;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cluster.Controller.Alerts;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Service.Verdicts;

namespace Buoy.Cluster.Controller.Attributes;

/// <summary>The attribute manager's interface to the rest of the controller.</summary>
internal interface IAttributeCluster
{
    /// <summary>This node is the DC, which runs the dampening timers.</summary>
    bool IsDc { get; }

    /// <summary>Called when the status has changed, which invalidates the current transition.</summary>
    void StatusChanged(string why, string cause);
}

/// <summary>
/// Manages transient node attributes. They are written to the CIB's status at once, or when their dampening ends, which
/// the DC times. Private attributes are never written.
/// </summary>
internal sealed class AttributeManager(ControllerContext context, AlertSender alerts, IAttributeCluster cluster)
{
    /// <summary>The prefix of the names of this class's deadlines.</summary>
    public const string Deadline = "attribute ";

    private readonly AttributeTable _attributes = new();

    /// <summary>The attribute state that this node reports in a new view.</summary>
    public AttributeState Own => _attributes.Of(context.Options.NodeName);

    /// <summary>Merges the attribute states that the members of a new view have reported.</summary>
    public void Merge(IEnumerable<AttributeState> told) => _attributes.Merge(told);

    public void Ask(long id, ControlRequest r)
    {
        string? name = r.Arguments.GetValueOrDefault("name");
        if (r.Command == AttributeCommand.Refresh)
        {
            context.Send(new AttributeWriteMessage(null, context.Options.NodeId, id));
            return;
        }

        string? pattern = r.Command == AttributeCommand.Update ? r.Arguments.GetValueOrDefault("pattern") : null;
        name = pattern ?? name;
        if (string.IsNullOrEmpty(name))
        {
            context.Refuse(id, ControlStatus.Usage, $"{r.Command} expects the argument name");
            return;
        }

        if (r.Command == AttributeCommand.Query)
        {
            Respond(id, name);
            return;
        }

        string? delay = r.Arguments.GetValueOrDefault("delay")
            ?? (_attributes.Rule(name) is null ? r.Arguments.GetValueOrDefault("first-delay") : null);
        long? ms = null;
        if (delay is not null)
        {
            if (!long.TryParse(delay, NumberStyles.None, CultureInfo.InvariantCulture, out long n))
            {
                context.Refuse(id, ControlStatus.Usage, $"delay is '{delay}', expected milliseconds");
                return;
            }

            // Agents repeat their dampening in each monitor. If that counted as a change, it would write the pending
            // values early.
            ms = _attributes.Rule(name)?.DampenMs == n && !r.Arguments.ContainsKey("keep") ? null : n;
        }

        string? value = r.Arguments.GetValueOrDefault("value");
        string node = r.Arguments.GetValueOrDefault("node", context.Options.NodeName);
        node = context.Names.Values.FirstOrDefault(n => n.Equals(node, StringComparison.OrdinalIgnoreCase), node);
        var m = new AttributeMessage(
            StatusWriter.XmlText(name), node,
            value is null ? null : StatusWriter.XmlText(value), r.Arguments.ContainsKey("keep"), ms,
            r.Arguments.ContainsKey("private"), r.Arguments.GetValueOrDefault("set"), context.Options.NodeId, id);
        if (pattern is not null)
        {
            UpdateMatching(pattern, m);
            return;
        }

        var counts = m.Keep ? [] : FailCounts(m.Name, m.Node);
        for (int i = 0; i < counts.Count; i++)
        {
            // Failures are counted per operation. Setting the resource's count means setting their sum.
            context.Send(m with
            {
                Name = counts[i], Value = i == 0 || value is null ? m.Value : "0",
                RequestId = i == counts.Count - 1 ? id : 0,
            });
        }

        if (counts.Count == 0)
        {
            context.Send(m);
        }
    }

    private void UpdateMatching(string pattern, AttributeMessage m)
    {
        if (PosixRegex.Problem(pattern) is { } problem)
        {
            context.Refuse(m.RequestId, ControlStatus.Usage, problem);
            return;
        }

        // Names with # are the cluster's own.
        var names = context.Cib.Status.Descendants("transient_attributes").Descendants("nvpair").Attributes("name")
            .Select(static a => a.Value).Union(Own.Rules.Select(static r => r.Name))
            .Where(name => !name.StartsWith('#') && PosixRegex.Match(pattern, [name]) is [not null]).ToList();
        names.ForEach(name => context.Send(m with { Name = name, RequestId = name == names[^1] ? m.RequestId : 0 }));
        if (names.Count == 0)
        {
            context.Respond(m.RequestId);
        }
    }

    private void Respond(long id, string name)
    {
        var values = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var node in context.Cib.Status.Elements("node_state"))
        {
            if (StatusWriter.Attribute(node, name) is { } value)
            {
                values[node.NodeName ?? ""] = value;
            }
        }

        foreach (var (node, value) in _attributes.Held(name))
        {
            values[node] = value ?? "";
        }

        if (values.Count == 0 && _attributes.Rule(name) is null)
        {
            context.Refuse(id, ControlStatus.NoSuchObject, "attribute does not exist");
            return;
        }

        context.Effects.Add(new RespondToControl(id, new ControlResponse(ControlStatus.Ok, JsonSerializer.Serialize(
            [.. values.Select(v => new AttributeValue(v.Key, v.Value))], AttributeJson.Default.ListAttributeValue))));
    }

    /// <summary>
    /// Returns an attribute's current value. A pending value takes precedence over the one in the CIB.
    /// </summary>
    private string? ValueOf(string name, string node)
    {
        if (_attributes.Held(name).TryGetValue(node, out string? held))
        {
            return held;
        }

        if (StatusWriter.FindNodeByName(context.Cib.Status, node) is { } state)
        {
            return StatusWriter.Attribute(state, name);
        }

        return null;
    }

    /// <summary>
    /// Returns the names of a resource's per-operation fail counts on a node, if <paramref name="name"/> is
    /// fail-count-RSC without an operation.
    /// </summary>
    private List<string> FailCounts(string name, string node)
    {
        if (!name.StartsWith("fail-count-", StringComparison.Ordinal) || name.Contains('#')
            || StatusWriter.FindNodeByName(context.Cib.Status, node) is not { } state)
        {
            return [];
        }

        return [.. StatusWriter.Attributes(state).Select(static p => p.NameAttribute ?? "")
            .Where(n => n.StartsWith(name + "#", StringComparison.Ordinal))];
    }

    public void OnChange(AttributeMessage m)
    {
        string? before = ValueOf(m.Name, m.Node);
        var rule = _attributes.Settle(m);
        string? value = m.Keep ? before : Count(m.Value, before);
        if (value != before || (rule.Private && !m.Keep))
        {
            _attributes.Hold(m.Name, m.Node, value);
            if (rule is { Private: false, DampenMs: 0 })
            {
                Write(m.Name);
            }
            else if (!rule.Private && cluster.IsDc)
            {
                // Each change restarts the dampening timer, as in Pacemaker.
                context.Deadlines[Deadline + m.Name] = (context.Now.Ms + rule.DampenMs);
            }
        }
        else if (m.DampenMs is not null)
        {
            // A change of the dampening writes the pending values (attrd_updater(8), --update-delay).
            Write(m.Name);
        }

        Done(m.Origin, m.RequestId);
    }

    /// <summary>
    /// Evaluates <c>value++</c> and <c>value+=N</c>, which saturate at INFINITY like scores. Other values are returned
    /// unchanged.
    /// </summary>
    private static string? Count(string? value, string? before)
    {
        const long Infinity = 1_000_000;
        long add = 1;
        if (value is null || (value != "value++" && !(value.StartsWith("value+=", StringComparison.Ordinal)
            && long.TryParse(value[7..], CultureInfo.InvariantCulture, out add))))
        {
            return value;
        }

        if (before == StatusWriter.Infinity)
        {
            return before;
        }

        _ = long.TryParse(before, CultureInfo.InvariantCulture, out long n);
        long sum = Math.Min(n, Infinity) + Math.Clamp(add, -Infinity, Infinity);
        if (sum >= Infinity)
        {
            return StatusWriter.Infinity;
        }

        return sum.ToString(CultureInfo.InvariantCulture);
    }

    public void OnWrite(AttributeWriteMessage m)
    {
        foreach (string name in _attributes.Waiting.Where(n => m.Name is null || m.Name == n).ToList())
        {
            Write(name);
        }

        Done(m.Origin, m.RequestId);
    }

    private void Write(string name)
    {
        var rule = _attributes.Rule(name);
        if (rule is null or { Private: true })
        {
            return;
        }

        string? cause = null;
        foreach (var (node, value) in _attributes.Held(name))
        {
            if (StatusWriter.FindNodeByName(context.Cib.Status, node) is { } state
                && NodeState.Set(state, name, value, rule.Set))
            {
                cause = ImpairmentText.Change(context.Cib.Root, node, name, value) ?? $"attribute {name} changed";
                if (cluster.IsDc)
                {
                    alerts.Attribute(state.Id!, node, name, value ?? "");
                }
            }
        }

        _attributes.Written(name);
        context.Deadlines.Remove(Deadline + name);
        if (cause is not null)
        {
            context.Cib.BumpUpdates();
            cluster.StatusChanged($"attribute {name} changed", cause);
        }
    }

    public void OnDeadline(string name)
    {
        if (cluster.IsDc)
        {
            context.Send(new AttributeWriteMessage(name, context.Options.NodeId, 0));
        }
    }

    /// <summary>
    /// Restarts the dampening timers on the DC after a new view, and cancels them on other members. A value may so wait
    /// a little longer than requested, but never shorter.
    /// </summary>
    public void Resume()
    {
        foreach (string name in _attributes.Waiting)
        {
            if (cluster.IsDc)
            {
                context.Deadlines[Deadline + name] = (context.Now.Ms + _attributes.Rule(name)!.DampenMs);
            }
            else
            {
                context.Deadlines.Remove(Deadline + name);
            }
        }
    }

    private void Done(uint origin, long request)
    {
        if (request != 0 && origin == context.Options.NodeId)
        {
            context.Effects.Add(new RespondToControl(request, new ControlResponse(ControlStatus.Ok)));
        }
    }
}
