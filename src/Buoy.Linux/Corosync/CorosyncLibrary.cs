using System.Runtime.InteropServices;

namespace Buoy.Linux.Corosync;

/// <summary>
/// A shared library of Corosync, looked for when it is first needed: the program starts, and says what is missing,
/// where Corosync is not installed.
/// </summary>
internal sealed class CorosyncLibrary(string name)
{
    private bool _isOld;
    private readonly Lazy<nint> _handle = new(() => NativeLibrary.TryLoad(name, out nint h) ? h : 0);

    /// <summary>True where it could be loaded.</summary>
    public bool Present => _handle.Value != 0;

    /// <summary>
    /// "libquorum.so.5 has no quorum_initialize": the newest thing that a library too old for us lacks.
    /// </summary>
    public static string? MissingSymbol { get; private set; }

    /// <summary>
    /// Address of a function; 0 in a library that is missing, or too old for us: <see cref="Fault"/> tells.
    /// </summary>
    public nint this[string function]
    {
        get
        {
            nint address = 0;
            if (!Present || NativeLibrary.TryGetExport(_handle.Value, function, out address))
            {
                return address;
            }

            _isOld = true;
            MissingSymbol = $"{name} has no {function}";
            return 0;
        }
    }

    /// <summary>Why the library cannot be used; null: it can. To be asked when all functions were looked up.</summary>
    public CorosyncStatus? Fault
    {
        get
        {
            if (!Present)
            {
                return CorosyncStatus.NoLibrary;
            }

            if (_isOld)
            {
                return CorosyncStatus.OldLibrary;
            }

            return null;
        }
    }

    public static CorosyncLibrary Cpg { get; } = new("libcpg.so.4");
    public static CorosyncLibrary Quorum { get; } = new("libquorum.so.5");
    public static CorosyncLibrary VoteQuorum { get; } = new("libvotequorum.so.8");
    public static CorosyncLibrary Cmap { get; } = new("libcmap.so.4");
    public static CorosyncLibrary Cfg { get; } = new("libcfg.so.7");
}
