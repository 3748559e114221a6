namespace Buoy.Agents.Systemd;

/// <summary>
/// The drop-in that a unit has while the cluster runs it: systemd does not restart it on its own, and at the machine's
/// shutdown the cluster stops first, and stops it in order.
/// </summary>
/// <param name="directory">
/// Where systemd reads units that last until the next boot; without it nothing is written.
/// </param>
internal sealed class ManagedUnit(string directory, string unit)
{
    private readonly string _file = Path.Combine(directory, unit + ".d", "50-buoy.conf");

    /// <summary>Writes it; false: it is there already.</summary>
    public bool Write()
    {
        string text = $"[Unit]\nDescription=Cluster Controlled {unit}\nBefore=buoy.service\n"
            + (unit.EndsWith(".service", StringComparison.Ordinal) ? "\n[Service]\nRestart=no\n" : "");
        if (!Directory.Exists(directory) || (File.Exists(_file) && File.ReadAllText(_file) == text))
        {
            return false;
        }

        Directory.CreateDirectory(Path.GetDirectoryName(_file)!);
        File.WriteAllText(_file, text);
        return true;
    }

    /// <summary>Removes it, and the one that Pacemaker wrote before a switch. False: there is none.</summary>
    public bool Remove()
    {
        string own = Path.GetDirectoryName(_file)!, pacemakers = Path.Combine(own, "50-pacemaker.conf");
        if (!File.Exists(_file) && !File.Exists(pacemakers))
        {
            return false;
        }

        File.Delete(_file);
        File.Delete(pacemakers);
        if (!Directory.EnumerateFileSystemEntries(own).Any())
        {
            Directory.Delete(own);
        }

        return true;
    }
}
