using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using SharpFuzz.Common;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>The branches that inputs took, as code that SharpFuzz instrumented counts them.</summary>
internal sealed unsafe class Coverage
{
    private const int Size = 1 << 16;
    private readonly byte[] _seen = new byte[Size];

    public int Branches { get; private set; }

    /// <summary>Instrumented code counts from its first call on, which may be before any test.</summary>
    [ModuleInitializer]
    internal static void Prepare() => Trace.SharedMem = (byte*)NativeMemory.AllocZeroed(Size);

    public static void Begin()
    {
        NativeMemory.Clear(Trace.SharedMem, Size);
        Trace.PrevLocation = 0;
    }

    /// <summary>Did the input take a branch first, or in another order of magnitude than all before?</summary>
    public bool IsNew()
    {
        var counts = new ReadOnlySpan<byte>(Trace.SharedMem, Size);
        bool isNew = false;
        for (int at = 0; counts[at..].IndexOfAnyExcept((byte)0) is >= 0 and var next; at++)
        {
            at += next;
            byte magnitude = (byte)(1 << BitOperations.Log2(counts[at]));
            Branches += _seen[at] == 0 ? 1 : 0;
            isNew |= (_seen[at] & magnitude) == 0;
            _seen[at] |= magnitude;
        }

        return isNew;
    }
}
