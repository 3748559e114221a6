using System.Text;
using System.Text.RegularExpressions;
using Buoy.Features.Floor;
using Buoy.Linux.Processes;
using Buoy.Service;

namespace Buoy.Features.Machine;

/// <summary>
/// A stateless service that systemd runs on every node, in place of the built-in balancer. The cluster only checks it.
/// A drop-in makes the floating IP leave before the service stops at a shutdown.
/// </summary>
internal static partial class ExternalService
{
    /// <summary>The floating IP's parameter that lets the service's connections drain after a planned move.</summary>
    public const string Drain = " drain_limit=30min";

    private const string DropIn = "/etc/systemd/system/buoy.service.d/own-service.conf", After = "After=";

    /// <summary>The units that this node has been set up for.</summary>
    public static string[] Units
    {
        get
        {
            if (!File.Exists(DropIn))
            {
                return [];
            }

            return [.. File.ReadLines(DropIn)
                .Where(static l => l.StartsWith(After, StringComparison.Ordinal))
                .Select(static l => l[After.Length..])];
        }
    }

    /// <summary>Returns why a unit cannot be used here, or null if it can.</summary>
    public static string? Problem(string unit)
    {
        if (!Name().IsMatch(unit))
        {
            return $"--service is '{unit}', expected the name of a systemd unit, as in nginx";
        }

        if (Property(unit, "LoadState") is "not-found" or "masked")
        {
            return $"--service is '{unit}', but systemd has no such unit, or it is masked";
        }

        return null;
    }

    /// <summary>Writes the drop-in for the units. Returns false if systemd fails to reload.</summary>
    public static bool Install(string command, IReadOnlyList<string> units)
    {
        var all = Units.Union(units.Where(static u => Name().IsMatch(u)).Select(FullName)).ToList();
        NodeFiles.Write(DropIn, Encoding.UTF8.GetBytes("# At a shutdown the floating IP moves before these stop.\n"
            + $"[Unit]\n{string.Concat(all.Select(static unit => $"{After}{unit}\n"))}"), NodeFiles.Public);
        foreach (string unit in all.Where(static u => Property(u, "ActiveState") is not (null or "active")
            || Property(u, "UnitFileState") == "disabled"))
        {
            Console.WriteLine($"This node serves only while {unit} runs, and the cluster does not start it: "
                + $"systemctl enable --now {unit}");
        }

        return !MachineSetup.HasSystemd || MachineSetup.Do(command, $"wrote {DropIn}", ["systemctl", "daemon-reload"]);
    }

    /// <summary>The check, and the rule that keeps the resource <c>address</c> where it passes.</summary>
    public static string Resources(IReadOnlyList<string> units) => $"""
        primitive alive ocf:buoy:Check op monitor interval=1s \
          params script="{string.Join(" && ", units.Select(static u => $"systemctl is-active --quiet {u}"))}"
        clone alive-clone alive meta {ServiceChecks.MetaAttribute}=address {CheckKinds.Attribute}=service
        location address-alive address rule -inf: not_defined alive or alive eq 0

        """;

    private static string FullName(string unit)
    {
        if (Path.GetExtension(unit) is ".service" or ".socket" or ".target")
        {
            return unit;
        }

        return $"{unit}.service";
    }

    /// <summary>Returns a property of a unit, or null if systemd does not run.</summary>
    private static string? Property(string unit, string name)
    {
        if (!MachineSetup.HasSystemd)
        {
            return null;
        }

        return ShortCommand.Run(["systemctl", "show", "--value", "-p", name, unit]).Output.Trim();
    }

    /// <summary>
    /// Matches a unit name that is safe without quotes in a shell command, a crm line and a unit file.
    /// </summary>
    [GeneratedRegex(@"\A[A-Za-z0-9_][A-Za-z0-9_.:@-]{0,240}\z")]
    private static partial Regex Name();
}
