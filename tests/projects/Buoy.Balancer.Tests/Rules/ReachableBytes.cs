using System.Reflection;
using System.Runtime.CompilerServices;

namespace Buoy.Balancer.Tests.Rules;

/// <summary>
/// Adds up the objects that one object keeps alive. The heap's size cannot tell that: other tests' threads and pools
/// release memory at any time.
/// </summary>
internal sealed class ReachableBytes
{
    private const int ArrayHeader = 24, StringOverhead = 22, Alignment = 8;

    private readonly HashSet<object> _seen = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<Type, (long Size, FieldInfo[] Fields)> _types = [];
    private readonly Stack<object> _open = [];

    public static long From(object root) => new ReachableBytes().Walk(root);

    private static long Aligned(long bytes) => (bytes + Alignment - 1) / Alignment * Alignment;

    private static bool IsPlain(Type type) => type.IsPrimitive || type.IsEnum || type.IsPointer;

    private static IEnumerable<FieldInfo> FieldsOf(Type? type)
    {
        const BindingFlags Own =
            BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;
        return type is null ? [] : type.GetFields(Own).Concat(FieldsOf(type.BaseType));
    }

    private long Walk(object root)
    {
        long bytes = 0;
        Reach(root, typeof(object));
        while (_open.TryPop(out object? next))
        {
            bytes += Visit(next);
        }

        return bytes;
    }

    private long Visit(object item)
    {
        if (item is string text)
        {
            return Aligned(StringOverhead + (sizeof(char) * text.Length));
        }

        if (item is not Array array)
        {
            ReachFields(item);
            return Describe(item.GetType()).Size;
        }

        var element = array.GetType().GetElementType()!;
        foreach (object? value in IsPlain(element) ? Array.Empty<object>() : array)
        {
            Reach(value, element);
        }

        return Aligned(ArrayHeader + (array.LongLength * RuntimeHelpers.SizeOf(element.TypeHandle)));
    }

    /// <param name="declared">A value type lies in its owner, and has no size of its own.</param>
    private void Reach(object? value, Type declared)
    {
        if (value is null or Delegate or MemberInfo)
        {
            return;
        }

        if (declared.IsValueType)
        {
            ReachFields(value);
        }
        else if (_seen.Add(value))
        {
            _open.Push(value);
        }
    }

    private void ReachFields(object owner)
    {
        foreach (var field in Describe(owner.GetType()).Fields)
        {
            Reach(field.GetValue(owner), field.FieldType);
        }
    }

    /// <summary>The runtime knows an object's size: it is what a second empty one allocates on this thread.</summary>
    private (long Size, FieldInfo[] Fields) Describe(Type type)
    {
        if (_types.TryGetValue(type, out var known))
        {
            return known;
        }

        _ = RuntimeHelpers.GetUninitializedObject(type);
        long before = GC.GetAllocatedBytesForCurrentThread();
        _ = RuntimeHelpers.GetUninitializedObject(type);
        long size = GC.GetAllocatedBytesForCurrentThread() - before;
        return _types[type] = (size, [.. FieldsOf(type).Where(static field => !IsPlain(field.FieldType))]);
    }
}
