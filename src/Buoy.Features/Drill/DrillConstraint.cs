using System.Diagnostics;
using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Features.Floor;
using Buoy.Linux.Processes;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Drill;

/// <summary>
/// The location constraint of a drill. For a move it is a preference and no ban, so a failover stays possible. If the
/// drill is killed, a helper process deletes it. If the whole node dies, it expires.
/// </summary>
internal sealed class DrillConstraint(ControlConnection daemon, string resource, TimeSpan lifetime) : IDisposable
{
    public const string Id = "buoy-drill", CleanerSubcommand = "drill-cleaner";
    private const string Reference = $"<rsc_location id=\"{Id}\"/>";
    private static readonly CibOperation Delete = new(CibOperationKind.Delete, "constraints", Xml: Reference);
    private Process? _helper;

    /// <summary>The client name under which the history records the change.</summary>
    public string Client { get; init; } = Control.ControlClient.Drill;

    /// <summary>Whether another drill's constraint is in force.</summary>
    public static bool IsIn(CibDocument cib) => cib.Root.Descendants("date_expression").Any(static e =>
        e.Id == $"{Id}-end" && DateTimeOffset.TryParse(
            (string?)e.Attribute("end"), CultureInfo.InvariantCulture, out var end) && end > DateTimeOffset.Now);

    public static CibOperation[] Preferring(string resource, string node, TimeSpan lifetime, string score = "INFINITY")
    {
        static XElement Element(string name, params (string Name, string Value)[] attributes) =>
            new(name, attributes.Select(static a => new XAttribute(a.Name, a.Value)));
        var location = Element("rsc_location", ("id", Id), ("rsc", resource));
        var rule = Element("rule", ("id", $"{Id}-rule"), ("score", score));
        rule.Add(
            Element("expression", ("id", $"{Id}-node"), ("attribute", "#uname"), ("operation", "eq"), ("value", node)),
            Element("date_expression", ("id", $"{Id}-end"), ("operation", "lt"),
                ("end", $"{DateTimeOffset.UtcNow + lifetime:u}")));
        location.Add(rule);
        return [Delete, new(CibOperationKind.Create, "constraints", Xml: CibText.Compact(location))];
    }

    /// <summary>
    /// Runs the helper process, which deletes the constraint when its standard input closes. A line on that input means
    /// that the constraint is already deleted.
    /// </summary>
    public static int Clean()
    {
        Array.ForEach([ProcessControl.SigInt, ProcessControl.SigQuit, ProcessControl.SigHup, ProcessControl.SigTerm],
            ProcessControl.Ignore);
        if (Console.In.ReadLine() is not null)
        {
            return 0;
        }

        return ToolSet.Run("cibadmin", "--delete", "--scope", "constraints", "--xml-text", Reference);
    }

    /// <param name="expected">
    /// The version that the configuration must still have, so that two drills cannot begin at once.
    /// </param>
    public void Prefer(string node, CibVersion? expected = null) =>
        Apply(Preferring(resource, node, lifetime), expected);

    /// <summary>Stops a clone's instance.</summary>
    public void Withdraw(string node, CibVersion expected) =>
        Apply(Preferring(resource, node, lifetime, "-INFINITY"), expected);

    private void Apply(CibOperation[] operations, CibVersion? expected)
    {
        // Its standard input closes when this process exits, however that happens.
        _helper ??= Process.Start(
            new ProcessStartInfo(CurrentProgram.Path, [CleanerSubcommand]) { RedirectStandardInput = true });
        try
        {
            new LiveCibSource(daemon).Apply(operations, expected, Client);
        }
        catch (CibException e) when (e.Status == Control.ControlStatus.OldData)
        {
            Dismiss();
            throw;
        }
    }

    public void Dispose()
    {
        if (_helper is null)
        {
            return;
        }

        try
        {
            new LiveCibSource(daemon).Apply([Delete], null, Client);
            Dismiss();
        }
        catch (CibException e)
        {
            throw new CibException(e.Status, $"cannot delete the constraint ({e.Message}). It expires within "
                + $"{lifetime.TotalSeconds:0} s; on any node: crm configure delete {Id}");
        }
    }

    private void Dismiss()
    {
        _helper!.StandardInput.WriteLine();
        _helper.Dispose();
        _helper = null;
    }
}
