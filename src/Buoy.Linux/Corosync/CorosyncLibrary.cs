using System.Runtime.InteropServices;

namespace Buoy.Linux.Corosync;

/// <summary>
/// A shared library of Corosync, which is loaded when it is first needed. So the program still starts if Corosync is
/// not installed, and can say what is missing.
/// </summary>
internal sealed class CorosyncLibrary(string name)
{
    private bool _isOld;
    private readonly Lazy<nint> _handle = new(() => NativeLibrary.TryLoad(name, out nint h) ? h : 0);

    /// <summary>Whether the library could be loaded.</summary>
    public bool Present => _handle.Value != 0;

    /// <summary>
    /// Describes the last function that was missing from a library that is too old, such as "libquorum.so.5 has no
    /// quorum_initialize".
    /// </summary>
    public static string? MissingSymbol { get; private set; }

    /// <summary>
    /// The address of a function, or 0 if the library is missing or too old. <see cref="Fault"/> says which.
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

    /// <summary>
    /// Why the library cannot be used, or null if it can. Read it after all functions have been looked up.
    /// </summary>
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
