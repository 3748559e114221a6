using System.Net;
using System.Security.Cryptography;
using System.Text;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Features.Machine;
using Buoy.Membership.Configuration;
using Buoy.Membership.Host;

namespace Buoy.Features.Evidence;

/// <summary>
/// Checks what this node would find at its next boot, with the same code that reads the files at a start.
/// </summary>
/// <param name="path">
/// The path of corosync.conf, or null if the file belongs to a running Corosync, which may accept more than Buoy.
/// </param>
internal sealed class MachineInspector(string? path, string? authkey)
{
    /// <summary>
    /// The interval of the expensive checks. Listing the processes and asking systemd cost far more than reading the
    /// times of two files.
    /// </summary>
    private const int FullInspectionMs = 10_000;

    private MachineDiagnostics _last = new();
    private string? _firstDigest;
    private long _nextFullInspectionAt;
    private string[] _services = [];
    private DateTime _unitsChangedAt;
    private (DateTime, DateTime) _writeTimes;

    /// <summary>
    /// Called once a second. A list in the result stays the same object while its content is the same.
    /// </summary>
    public MachineDiagnostics Inspect()
    {
        bool isDue = Environment.TickCount64 >= _nextFullInspectionAt;
        if (path is not null && (isDue || _last.RingError is not null || WriteTimes(path) != _writeTimes))
        {
            _writeTimes = WriteTimes(path);
            var (digest, error) = ReadRing(path);
            _firstDigest ??= digest;
            _last = _last with { RingError = error, RingDigest = digest, HasRingChanged = digest != _firstDigest };
        }

        if (isDue)
        {
            _nextFullInspectionAt = Environment.TickCount64 + FullInspectionMs;
            InspectUnits();
        }

        if (_services.Length > 0 && (isDue || BootUnits.LastChange != _unitsChangedAt))
        {
            InspectServices();
        }

        // A running keepalived is checked every time, because during a migration the drill follows its stop within
        // seconds.
        if (isDue || _last.Keepalived is { Runs: true })
        {
            InspectKeepalived();
        }

        // This is checked every time, because the operator looks at the status right after enabling the unit.
        _last = _last with { IsUnitDisabled = _last.IsUnitDisabled && !BootUnits.HasLink(BootUnits.Daemon) };
        return _last;
    }

    private (DateTime, DateTime) WriteTimes(string file) =>
        (File.GetLastWriteTimeUtc(file), File.GetLastWriteTimeUtc(authkey ?? NodeFiles.Key));

    private void InspectUnits()
    {
        _services = ExternalService.Units;
        List<string> disabled = [.. _services.Where(BootUnits.IsDisabled)];
        _last = _last with
        {
            IsUnitDisabled = BootUnits.RunsAsDaemon && BootUnits.IsDisabled(BootUnits.Daemon),
            DisabledServices = disabled.SequenceEqual(_last.DisabledServices ?? []) ? _last.DisabledServices : disabled,
            StoppedServices = _services.Length == 0 ? null : _last.StoppedServices,
        };
        InspectMasks();
    }

    private void InspectMasks()
    {
        List<string> masked = [.. _services.Append(BootUnits.Daemon).Where(BootUnits.IsMasked)];
        if (!masked.SequenceEqual(_last.MaskedUnits ?? []))
        {
            _last = _last with { MaskedUnits = masked };
        }
    }

    private void InspectServices()
    {
        _unitsChangedAt = BootUnits.LastChange;
        List<string> stopped = [.. _services.Where(BootUnits.IsStopped)];
        if (!stopped.SequenceEqual(_last.StoppedServices ?? []))
        {
            _last = _last with { StoppedServices = stopped };
        }

        InspectMasks();
    }

    private void InspectKeepalived()
    {
        var keepalived = KeepalivedSurvey.Find();
        var known = _last.Keepalived;
        bool isKnown = keepalived?.Runs == known?.Runs
            && keepalived?.Addresses.SequenceEqual(known!.Addresses) != false;
        _last = _last with { Keepalived = isKnown ? known : keepalived };
    }

    private (string? Digest, string? Error) ReadRing(string file)
    {
        try
        {
            var config = CorosyncConfig.Load(file);
            var (bits, hash, gcm) = config.Crypto;
            byte[] settings = Encoding.UTF8.GetBytes($"buoy status {config.ClusterName} {bits} {hash} {gcm}");
            var listed = config.Nodes.SelectMany(static n => n.Addresses).Where(static a => a != "").ToList();
            bool lacksAddress = listed.Count > 0
                && listed.TrueForAll(static a => IPAddress.TryParse(a, out var ip) && LocalAddress.IsMissing(ip));
            return (Convert.ToHexString(HMACSHA256.HashData(Authkey.Read(config, authkey), settings), 0, 4),
                lacksAddress ? $"no interface has an address from the node list of {file}" : null);
        }
        catch (Exception e) when (e is CorosyncConfigException or IOException or UnauthorizedAccessException)
        {
            return (null, e.Message);
        }
    }
}
