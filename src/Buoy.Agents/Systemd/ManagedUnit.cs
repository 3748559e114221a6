namespace Buoy.Agents.Systemd;

/// <summary>
/// The drop-in that a unit has while the cluster runs it. It keeps systemd from restarting the unit. At the machine's
/// shutdown it makes the cluster stop first, so that the cluster stops the unit in the right order.
/// </summary>
/// <param name="directory">
/// The directory from which systemd reads units that last until the next boot. If it does not exist, nothing is
/// written.
/// </param>
internal sealed class ManagedUnit(string directory, string unit)
{
    private readonly string _file = Path.Combine(directory, unit + ".d", "50-buoy.conf");

    /// <summary>Writes the drop-in. Returns false if it already exists, or if the directory does not.</summary>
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

    /// <summary>
    /// Removes the drop-in, and the one that Pacemaker wrote before a switch to Buoy. Returns false if neither exists.
    /// </summary>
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
